-- The waiter cannot be served now, and keeps its position. Needs entry, arrival and lifetime.
-- insert queue_life
call('ZADD', queue_key, arrival, entry)
call('PEXPIRE', queue_key, queue_life)
