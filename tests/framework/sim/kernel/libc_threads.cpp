// Replaces libc's threads, mutexes, condition variables, semaphores and futexes with simulated ones. Before start()
// there is only one thread, so locking does nothing.
#include <cxxabi.h>
#include <linux/futex.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdarg>
#include <cstdio>

#include "libc.hpp"

namespace redlease::sim::kernel {
namespace {

int notify_all(Channel channel) {
  if (scheduler == nullptr) return 0;
  scheduler->wake_all(channel);
  scheduler->step();
  return 0;
}

bool try_lock(pthread_mutex_t* mutex) {
  auto& state = mutex->__data;
  Thread& self = scheduler->current();
  if (state.__count > 0 && (state.__owner != self.id || state.__kind != PTHREAD_MUTEX_RECURSIVE)) return false;
  state.__owner = self.id;
  ++state.__count;
  ++self.locks;
  return true;
}

void unlock(pthread_mutex_t* mutex) {
  Thread& self = scheduler->current();
  if (--self.locks == 0) self.blocks_other_host = false;
  if (--mutex->__data.__count == 0) scheduler->wake_all(mutex);
}

int wait_for_condition(pthread_cond_t* condition, pthread_mutex_t* mutex, Duration deadline) {
  // Another thread may run here. If it notifies without locking the mutex, the notification is lost, as it can be with
  // real threads.
  scheduler->step();
  unlock(mutex);
  const bool in_time = scheduler->wait("pthread_cond_wait", condition, deadline);
  ::pthread_mutex_lock(mutex);
  return in_time ? 0 : ETIMEDOUT;
}

long& value_of(sem_t* semaphore) { return semaphore->__align; }

int wait_for_semaphore(sem_t* semaphore, Duration deadline) {
  scheduler->step();
  while (::sem_trywait(semaphore) != 0) {
    if (!scheduler->wait("sem_wait", semaphore, deadline)) return with_errno(-ETIMEDOUT);
  }
  return 0;
}

int futex(const int* word, int operation, int expected, const timespec* time) {
  const int command = operation & FUTEX_CMD_MASK;
  if (command == FUTEX_WAKE) return notify_all(word);
  if (*word != expected) return -EAGAIN;
  const clockid_t clock = (operation & FUTEX_CLOCK_REALTIME) != 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  const Duration deadline = command == FUTEX_WAIT ? deadline_after(time) : deadline_at(clock, time);
  return scheduler->wait("futex", word, deadline) ? 0 : -ETIMEDOUT;
}

// Begins a one-time initialisation, and returns whether the caller must perform it. The guard's first byte is set when
// the initialisation is done, and its second byte while a thread is performing it.
bool begin_once(void* guard) {
  char* const flags = static_cast<char*>(guard);
  while (flags[1] != 0) scheduler->wait("the initialisation of a static", guard);
  if (flags[0] == 0) flags[1] = 1;
  return flags[0] == 0;
}

void end_once(void* guard, bool done) {
  char* const flags = static_cast<char*>(guard);
  flags[0] = done ? 1 : 0;
  flags[1] = 0;
  if (scheduler != nullptr) scheduler->wake_all(guard);
}

}  // namespace

extern "C" {

int pthread_create(pthread_t* id, const pthread_attr_t*, void* (*body)(void*), void* argument) noexcept {
  if (scheduler == nullptr) return EPERM;
  *id = static_cast<pthread_t>(scheduler->spawn([=] { body(argument); }).id);
  if (const Duration time = Host::current().wait_for_core; time > Duration(0)) scheduler->sleep_until(now() + time);
  return 0;
}

int pthread_join(pthread_t id, void**) {
  const Thread& thread = scheduler->thread(id);
  if (&thread == &scheduler->current()) return EDEADLK;
  while (thread.fiber && !thread.is_killed())
    scheduler->wait("pthread_join", std::array<Channel, 2>{&thread, thread.host});
  return 0;
}

int pthread_detach(pthread_t) noexcept { return 0; }
pthread_t pthread_self() noexcept { return scheduler == nullptr ? 1 : static_cast<pthread_t>(scheduler->current().id); }

int pthread_setname_np(pthread_t id, const char* name) noexcept {
  scheduler->thread(id).name = name;
  scheduler->step();
  return 0;
}

int pthread_getname_np(pthread_t id, char* name, std::size_t size) noexcept {
  std::snprintf(name, size, "%s", scheduler->thread(id).name.c_str());
  return 0;
}

int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  while (::pthread_mutex_trylock(mutex) != 0) {
    const Thread& self = scheduler->current();
    Thread& owner = scheduler->thread(static_cast<std::size_t>(mutex->__data.__owner));
    if ((owner.pid != self.pid || self.blocks_other_host) && !owner.blocks_other_host) {
      owner.blocks_other_host = true;
      scheduler->wake(owner);
    }
    scheduler->wait("pthread_mutex_lock", mutex);
  }
  return 0;
}

int pthread_mutex_trylock(pthread_mutex_t* mutex) noexcept {
  if (scheduler == nullptr) return 0;
  scheduler->step();
  return try_lock(mutex) ? 0 : EBUSY;
}

int pthread_mutex_unlock(pthread_mutex_t* mutex) noexcept {
  if (scheduler == nullptr) return 0;
  unlock(mutex);
  scheduler->step();
  return 0;
}

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return wait_for_condition(condition, mutex, never);
}
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* time) {
  return wait_for_condition(condition, mutex, deadline_at(CLOCK_REALTIME, time));
}
int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock, const timespec* time) {
  return wait_for_condition(condition, mutex, deadline_at(clock, time));
}
int pthread_cond_broadcast(pthread_cond_t* condition) noexcept { return notify_all(condition); }
int pthread_cond_signal(pthread_cond_t* condition) noexcept {
  if (scheduler != nullptr && scheduler->wake_one(condition)) scheduler->step();
  return 0;
}

int sem_init(sem_t* semaphore, int, unsigned value) noexcept {
  value_of(semaphore) = value;
  return 0;
}
int sem_post(sem_t* semaphore) noexcept {
  ++value_of(semaphore);
  return notify_all(semaphore);
}
int sem_trywait(sem_t* semaphore) noexcept {
  if (value_of(semaphore) == 0) return with_errno(-EAGAIN);
  --value_of(semaphore);
  return 0;
}
int sem_wait(sem_t* semaphore) { return wait_for_semaphore(semaphore, never); }
int sem_timedwait(sem_t* semaphore, const timespec* time) {
  return wait_for_semaphore(semaphore, deadline_at(CLOCK_REALTIME, time));
}

// libstdc++ makes futex calls through syscall() for futures, latches and atomic waits. Like libc's version, this one
// always reads six arguments, even if the caller has passed fewer.
[[gnu::no_sanitize_address]] long syscall(long number, ...) noexcept {
  void* words[6];
  std::va_list arguments;
  va_start(arguments, number);
  for (void*& word : words) word = va_arg(arguments, void*);
  va_end(arguments);
  // Simulated threads have no priority. If the library saw that of the real thread, a renice would change the run.
  if (scheduler != nullptr && number == SYS_sched_getscheduler) return with_errno(-ENOSYS);
  if (scheduler == nullptr || number != SYS_futex) {
    return REDLEASE_REAL(syscall)(number, words[0], words[1], words[2], words[3], words[4], words[5]);
  }
  const auto to_int = [](void* word) { return static_cast<int>(reinterpret_cast<std::intptr_t>(word)); };
  return with_errno(
      futex(static_cast<int*>(words[0]), to_int(words[1]), to_int(words[2]), static_cast<timespec*>(words[3])));
}

int pthread_once(pthread_once_t* guard, void (*initialise)()) {
  if (!begin_once(guard)) return 0;
  try {
    initialise();
  } catch (...) {
    end_once(guard, false);
    throw;
  }
  end_once(guard, true);
  return 0;
}

}  // extern "C"
}  // namespace redlease::sim::kernel

int abi::__cxa_guard_acquire(__guard* guard) { return redlease::sim::kernel::begin_once(guard) ? 1 : 0; }
void abi::__cxa_guard_release(__guard* guard) noexcept { redlease::sim::kernel::end_once(guard, true); }
void abi::__cxa_guard_abort(__guard* guard) noexcept { redlease::sim::kernel::end_once(guard, false); }
