-- The server's time, for clients behind a proxy that does not let TIME through.
--
-- KEYS: lease, by which the proxy finds the server; none at a quorum. Replies: {seconds, microseconds}
return must('TIME')
