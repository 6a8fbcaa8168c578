#pragma once
// Task is the coroutine type in which the library's operations are written, and TaskGroup runs several tasks
// concurrently. A task belongs to a Loop and runs under that loop's lock, so it must never block. It may continue on a
// different thread after each co_await.
//
// Before writing a coroutine, read the rules under "Coroutines" in docs/internals/design.md.
#include <array>
#include <coroutine>
#include <cstddef>
#include <exception>
#include <optional>
#include <utility>

// Our .ipp files are included by other files, so g++ treats them as headers. It would then warn about each coroutine
// that keeps a lambda in its frame, although each .ipp file is compiled only once.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

// FramePool's functions read a thread_local. If clang inlines them into a coroutine, it reuses the variable's address
// after a co_await, when the coroutine may be on another thread. So they must not be inlined with clang. With g++
// inlining is useful, since a frame's size class is then computed at compile time.
#ifdef __clang__
#define REDLEASE_FRAME_INLINING [[gnu::noinline]]
#else
#define REDLEASE_FRAME_INLINING
#endif

namespace redlease::inline v0::detail {

struct Caller;

// Recycles the memory of coroutine frames, so that operations allocate nothing in steady state. Each Loop has one pool,
// which only the thread that holds the loop's lock uses.
class FramePool {
 public:
  FramePool() noexcept = default;
  FramePool(const FramePool&) = delete;
  FramePool& operator=(const FramePool&) = delete;
  ~FramePool();

  // Sets the pool that allocate() and deallocate() use on this thread, and returns the previous one. While the pool is
  // null, they use the heap directly.
  static FramePool* use(FramePool*) noexcept;
  // Returns the pool that this thread uses, or null.
  REDLEASE_FRAME_INLINING static const FramePool* current() noexcept;
  REDLEASE_FRAME_INLINING static void* allocate(std::size_t size);
  REDLEASE_FRAME_INLINING static void deallocate(void* frame, std::size_t size) noexcept;

 private:
  struct Block {
    Block* next;
  };
  // One list of free blocks for each size class. The blocks in free_[i] have i * 64 bytes.
  std::array<Block*, 64> free_{};
  std::size_t bytes_{0};
};

// The part of a Task's promise type that does not depend on the type of its result.
struct PromiseBase {
  struct FinalAwaiter {
    const PromiseBase& promise;
    // A task in a TaskGroup has no Task object that would destroy it. So such a task does not suspend at its end, and a
    // coroutine that runs past its end frees its own frame.
    bool await_ready() const noexcept { return promise.detached; }
    std::coroutine_handle<> await_suspend(std::coroutine_handle<>) const noexcept {
      return promise.continuation ? promise.continuation : std::noop_coroutine();
    }
    void await_resume() const noexcept {}
  };

  [[gnu::flatten]] static void* operator new(std::size_t size) { return FramePool::allocate(size); }
  [[gnu::flatten]] static void operator delete(void* frame, std::size_t size) noexcept {
    FramePool::deallocate(frame, size);
  }
  std::suspend_always initial_suspend() const noexcept { return {}; }
  FinalAwaiter final_suspend() const noexcept { return {*this}; }
  void unhandled_exception() noexcept {
    // Nobody awaits a task in a TaskGroup, so nobody could catch its exception. Ending the process is safer than
    // letting renewals or loss signals stop unnoticed.
    if (detached) std::terminate();
    exception = std::current_exception();
  }

  // The coroutine that awaits this task, and is resumed when the task ends.
  std::coroutine_handle<> continuation;
  std::exception_ptr exception;
  // The thread that is blocked in Loop::run() for this task. It is null for a background task.
  Caller* caller{nullptr};
  // True if the task was started by TaskGroup::spawn(), and not by a co_await.
  bool detached{false};
};

template <class T>
struct Promise : PromiseBase {
  Promise() noexcept = default;
  auto get_return_object() noexcept { return std::coroutine_handle<Promise>::from_promise(*this); }
  void return_value(T&& value) { result.emplace(std::move(value)); }
  void return_value(const T& value) { result.emplace(value); }
  T take() { return *std::move(result); }

  std::optional<T> result;
};

template <>
struct Promise<void> : PromiseBase {
  Promise() noexcept = default;
  ~Promise() {
    if (link != nullptr) *link = next;
    if (next != nullptr) next->link = link;
  }
  auto get_return_object() noexcept { return std::coroutine_handle<Promise>::from_promise(*this); }
  void return_void() const noexcept {}
  void take() const noexcept {}

  // The tasks of a TaskGroup form a linked list. `link` is the address of the pointer that points to this task, which
  // lets the task remove itself when it ends.
  Promise* next{nullptr};
  Promise** link{nullptr};
};

// A coroutine that starts when it is awaited. It is created, resumed and destroyed only under its Loop's lock.
template <class T>
class [[nodiscard]] Task {
 public:
  using promise_type = Promise<T>;
  using value_type = T;

  Task(std::coroutine_handle<promise_type> handle) noexcept : handle_(handle) {}
  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  Task& operator=(Task&&) = delete;
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool await_ready() const noexcept { return false; }
  // Starts the task by an ordinary call. If the task ends without waiting, that call returns and the parent simply
  // continues. Starting it by symmetric transfer (returning its handle from this function) could overflow the stack in
  // builds where the compiler makes no tail calls.
  template <class Parent>
  bool await_suspend(std::coroutine_handle<Parent> parent) const noexcept {
    handle_.promise().caller = parent.promise().caller;
    handle_.resume();
    handle_.promise().continuation = parent;
    return !handle_.done();
  }
  T await_resume() const {
    if (handle_.promise().exception) std::rethrow_exception(handle_.promise().exception);
    return handle_.promise().take();
  }

  // `co_await task.in_place()` returns a reference to the result inside the task, which saves a move. The reference is
  // valid as long as the Task exists.
  struct InPlace {
    const Task& task;
    bool await_ready() const noexcept { return false; }
    template <class Parent>
    bool await_suspend(std::coroutine_handle<Parent> parent) const noexcept {
      return task.await_suspend(parent);
    }
    decltype(auto) await_resume() const {
      if (task.handle_.promise().exception) std::rethrow_exception(task.handle_.promise().exception);
      return *std::move(task.handle_.promise().result);
    }
  };
  InPlace in_place() const noexcept { return {*this}; }

 private:
  friend class TaskGroup;
  std::coroutine_handle<promise_type> handle_;
};

// `co_await CurrentCaller()` returns the thread that is blocked in Loop::run() for the current task. Pass the result to
// TaskGroup::spawn() if the new task needs Loop::on_caller().
struct CurrentCaller {
  Caller* caller{nullptr};

  bool await_ready() const noexcept { return false; }
  template <class P>
  bool await_suspend(std::coroutine_handle<P> task) noexcept {
    caller = task.promise().caller;
    return false;
  }
  Caller* await_resume() const noexcept { return caller; }
};

// Owns tasks that run concurrently. A task leaves the group when it ends. The group is only as large as a pointer, so
// each lease can afford to have one.
class TaskGroup {
 public:
  TaskGroup() noexcept = default;
  TaskGroup(const TaskGroup&) = delete;
  TaskGroup& operator=(const TaskGroup&) = delete;
  ~TaskGroup() { cancel(); }

  bool empty() const noexcept { return first_ == nullptr; }
  // Adds the task to the group, and runs it until it first has to wait. If an exception escapes from the task, the
  // process is terminated.
  void spawn(Task<void>, Caller* = nullptr) noexcept;
  // Destroys all tasks of the group without resuming them, which runs the destructors of their local variables. A task
  // must not cancel its own group, because it would be destroyed while it runs.
  void cancel() noexcept;

 private:
  Promise<void>* first_{nullptr};
};

}  // namespace redlease::inline v0::detail
