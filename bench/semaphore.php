<?php
// php semaphore.php PORT CLIENTS LIMIT HOLD_MS SECONDS: symfony/semaphore for semaphore.cpp, with a process per client.
// It cannot wait, so this polls as often as redis-semaphore does.
require 'Symfony/Component/Semaphore/autoload.php';

use Symfony\Component\Semaphore\SemaphoreFactory;
use Symfony\Component\Semaphore\Store\RedisStore;

[, $port, $clients, $limit, $hold, $seconds] = array_map('intval', $argv);
$start = hrtime(true);
$now = fn () => (hrtime(true) - $start) / 1e9;

for ($index = 0; $index < $clients; ++$index) {
    if (pcntl_fork() !== 0) {
        continue;
    }
    $redis = new Redis();
    $redis->connect('127.0.0.1', $port);
    $factory = new SemaphoreFactory(new RedisStore($redis));
    $turns = [];
    while ($now() < $seconds) {
        $permit = $factory->createSemaphore('bench:semaphore', $limit, 1, 30);
        while (!$permit->acquire()) {
            usleep(10_000);
        }
        $begin = $now();
        usleep($hold * 1000);
        $turns[] = "$index $begin {$now()}\n";
        $permit->release();
    }
    foreach ($turns as $turn) {
        echo $turn; // one by one, so that the lines of two processes do not mix
    }
    exit(0);
}
$failed = 0;
while (pcntl_wait($status) > 0) {
    $failed |= $status;
}
exit($failed ? 1 : 0);
