#!/usr/bin/php
<?php
// symfony/lock with its RedisStore. README.md says what a driver does.
require 'Symfony/Component/Lock/autoload.php';

use Symfony\Component\Lock\Exception\LockAcquiringException;
use Symfony\Component\Lock\Exception\LockConflictedException;
use Symfony\Component\Lock\Exception\LockExpiredException;
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

[, $port, $key, $ttl_ms] = $argv;
$ttl = $ttl_ms / 1000;
$redis = new Redis();
$redis->connect('127.0.0.1', (int) $port);
// The store's own ttl counts from the acquire to the first refresh, which follows at once. Its default is 300 s.
$factory = new LockFactory(new RedisStore($redis, $ttl));

function cycles($most): array
{
    global $factory, $key, $ttl;
    $times = [];
    $enough = hrtime(true) + 100_000_000;
    while (count($times) < $most && hrtime(true) < $enough) {
        $begun = hrtime(true);
        $lock = $factory->createLock($key, $ttl);
        if (!$lock->acquire()) {
            throw new RuntimeException('the key is not free');
        }
        $lock->release();
        $times[] = hrtime(true) - $begun;
    }
    return $times;
}

function turns($end, $longest_pause): array
{
    global $factory, $key, $ttl;
    $times = [];
    while (hrtime(true) < $end) {
        $times[] = hrtime(true);
        $lock = $factory->createLock($key, $ttl);
        $lock->acquire(true);
        $times[] = hrtime(true);
        usleep(1000);
        $times[] = hrtime(true);
        $lock->release();
        if ($longest_pause > 0) {
            usleep(mt_rand(0, intdiv((int) $longest_pause, 1000)));
        }
    }
    return $times;
}

function valid_until($lock): int
{
    $now = hrtime(true);
    // The server counts in whole milliseconds, for which this library leaves no margin.
    return $now + (int) (1e9 * $lock->getRemainingLifetime()) - 2_000_000;
}

function contend($seed, $file): never
{
    global $factory, $key, $ttl;
    mt_srand((int) $seed);
    $log = fopen($file, 'a');
    $log_event = fn (...$words) => fwrite($log, implode(' ', $words) . "\n");
    $me = getmypid();
    while (true) {
        $lock = $factory->createLock($key, $ttl);
        try {
            if (!$lock->acquire()) {
                usleep(mt_rand(0, 3000));
                continue;
            }
            $until = valid_until($lock);
            $log_event('in', $me, hrtime(true), $until);
            if (!$lock->isExpired()) {
                usleep(mt_rand(0, 500));
            }
            if (mt_rand(0, 3) === 0) {
                $lock->refresh();
                $until = valid_until($lock);
                $log_event('in', $me, hrtime(true), $until);
            }
            if (!$lock->isAcquired() && hrtime(true) < $until) {
                $log_event('lost_lease', $me, hrtime(true));
            }
            $log_event('out', $me, hrtime(true));
            $lock->release();
        } catch (LockConflictedException) { // while it was refreshed
            if (hrtime(true) < $until) {
                $log_event('lost_lease', $me, hrtime(true));
            }
        } catch (LockAcquiringException $e) { // this process was paused meanwhile
            if (!$e->getPrevious() instanceof LockExpiredException) {
                throw $e;
            }
        }
    }
}

$status = file_get_contents('/var/lib/dpkg/status');
$version = preg_match('/^Package: php-symfony-lock\n(?:.+\n)*?Version: ([\d.]+)/m', $status, $found) ? $found[1] : '';
echo "symfony/lock $version\n";
while (($line = fgets(STDIN)) !== false) {
    $words = explode(' ', trim($line));
    echo implode(' ', $words[0](...array_slice($words, 1))), "\n";
}
