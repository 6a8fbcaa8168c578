#pragma once
// The coroutine type of all operations. docs/design.md has the rules that avoid known compiler bugs.
#include <array>
#include <coroutine>
#include <cstddef>
#include <exception>
#include <optional>
#include <utility>

// g++ takes a source file that another includes for a header, and then warns of each lambda in a coroutine's frame.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

// clang keeps the address of a thread_local across a suspension, and frames change threads. So it must not inline what
// reads one. With g++, inlining makes a frame's size class a constant.
#ifdef __clang__
#define REDLEASE_FRAME_INLINING [[gnu::noinline]]
#else
#define REDLEASE_FRAME_INLINING
#endif

namespace redlease::inline v0::detail {

struct Caller;

// Recycles coroutine frames, so that operations allocate nothing in steady state. Not thread-safe.
class FramePool {
 public:
  FramePool() noexcept = default;
  FramePool(const FramePool&) = delete;
  FramePool& operator=(const FramePool&) = delete;
  ~FramePool();

  // Sets the pool that this thread uses, and returns the former one. Null: the heap.
  static FramePool* use(FramePool*) noexcept;
  REDLEASE_FRAME_INLINING static void* allocate(std::size_t size);
  REDLEASE_FRAME_INLINING static void deallocate(void* frame, std::size_t size) noexcept;

 private:
  struct Block {
    Block* next;
  };
  std::array<Block*, 64> free_{};  // by size class
  std::size_t bytes_{0};
};

struct LeaseFixtureBase {
  struct FinalAwaiter {
    const LeaseFixtureBase& promise;
    bool await_ready() const noexcept { return promise.detached; }  // then the frame destroys itself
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
    if (detached) std::terminate();  // renewals or loss signals would otherwise stop in silence
    exception = std::current_exception();
  }

  std::coroutine_handle<> continuation;
  std::exception_ptr exception;
  Caller* caller{nullptr};  // the thread that is blocked for this task, if any
  bool detached{false};
};

template <class T>
struct Promise : LeaseFixtureBase {
  Promise() noexcept = default;
  auto get_return_object() noexcept { return std::coroutine_handle<Promise>::from_promise(*this); }
  void return_value(T&& value) { result.emplace(std::move(value)); }
  void return_value(const T& value) { result.emplace(value); }
  T take() { return *std::move(result); }

  std::optional<T> result;
};

template <>
struct Promise<void> : LeaseFixtureBase {
  Promise() noexcept = default;
  ~Promise() {
    if (link != nullptr) *link = next;
    if (next != nullptr) next->link = link;
  }
  auto get_return_object() noexcept { return std::coroutine_handle<Promise>::from_promise(*this); }
  void return_void() const noexcept {}
  void take() const noexcept {}

  Promise* next{nullptr};   // in a TaskGroup
  Promise** link{nullptr};  // what points to this one there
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
  // A task that ends without waiting returns here. So the stack stays flat even if the compiler makes no tail calls.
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

  // co_await returns a reference to the result, which is valid as long as this object. That saves a move.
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

// co_await returns the task's caller, for TaskGroup::spawn().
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

// Owns tasks that run concurrently. It is one pointer, so that each lease can have one.
class TaskGroup {
 public:
  TaskGroup() noexcept = default;
  TaskGroup(const TaskGroup&) = delete;
  TaskGroup& operator=(const TaskGroup&) = delete;
  ~TaskGroup() { cancel(); }

  bool empty() const noexcept { return first_ == nullptr; }
  // Runs the task until it first waits. An exception that leaves the task ends the process.
  void spawn(Task<void>, Caller* = nullptr) noexcept;
  // Destroys the tasks where they wait. None of them may call this.
  void cancel() noexcept;

 private:
  Promise<void>* first_{nullptr};
};

}  // namespace redlease::inline v0::detail
