# What scripts/bench and scripts/peers share. Sourced, with the current directory at the top of the project.
. scripts/lib/deps.sh
install_missing "$build_packages" "$server_packages" "libbenchmark-dev:- python3:python3 nodejs:node npm:npm"
. scripts/lib/build.sh

npm_prefix=${REDLEASE_PEERS:-${XDG_CACHE_HOME:-$HOME/.cache}/redlease/peers}
export NODE_PATH=$npm_prefix/node_modules
if [ ! -d "$NODE_PATH/redis-semaphore" ]; then
  mkdir -p "$npm_prefix"
  npm install --silent --no-audit --no-fund --prefix "$npm_prefix" redlock@4 redis-semaphore@5 ioredis@6
fi

programs=build/bench/bench

build_benchmarks() { build_optimized redlease_bench peer_floor peer_redlease; }

# The load average still shows the build, so the idle time of one second is recorded too.
describe_machine() { # versions of more programs
  local processor compiler idle
  processor=$(sed -n '/^model name/{s/[^:]*: //p;q}' /proc/cpuinfo)
  compiler=$(sed -n 's/^set(CMAKE_CXX_COMPILER_\(ID\|VERSION\) "\(.*\)")/\2/p' build/bench/CMakeFiles/*/CMakeCXXCompiler.cmake | xargs)
  idle=$({ head -n 1 /proc/stat; sleep 1; head -n 1 /proc/stat; } |
    awk '{ idle = $5 - idle; all = $2 + $3 + $4 + $5 + $6 + $7 + $8 + $9 - all } END { printf "%.0f", 100 * idle / all }')
  echo "Measured on $(date +%F): $(nproc) cores (${processor:-$(uname -m)}), $(. /etc/os-release && echo "$PRETTY_NAME")," \
    "redis-server $(redis-server --version | sed -E 's/.* v=([^ ]+).*/\1/'), ${compiler/GNU/g++}, Node.js $(node --version), $1."
  echo "At the start the load average was $(cut -d ' ' -f 1 /proc/loadavg), and the cores were $idle% idle."
}
