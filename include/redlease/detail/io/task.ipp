#include "redlease/detail/io/task.hpp"

#include "redlease/detail/base/assertion.hpp"

namespace redlease::inline v0::detail {
namespace {

// Under AddressSanitizer no frame is recycled, because that would hide a use after free.
constexpr std::size_t max_pooled_bytes = __has_feature(address_sanitizer) ? 1 : std::size_t{1} << 20;
constexpr std::size_t frame_granule = 64;

constexpr std::size_t size_class(std::size_t size) noexcept { return (size + frame_granule - 1) / frame_granule; }

constinit thread_local FramePool* current_pool = nullptr;

}  // namespace

FramePool::~FramePool() {
  for (Block* block : free_) {
    while (block != nullptr) ::operator delete(std::exchange(block, block->next));
  }
}

FramePool* FramePool::use(FramePool* pool) noexcept { return std::exchange(current_pool, pool); }

const FramePool* FramePool::current() noexcept { return current_pool; }

void* FramePool::allocate(std::size_t size) {
  FramePool* const pool = current_pool;
  const std::size_t index = size_class(size);
  if (pool == nullptr || index >= pool->free_.size() || pool->free_[index] == nullptr)
    return ::operator new(index * frame_granule);
  pool->bytes_ -= index * frame_granule;
  return std::exchange(pool->free_[index], pool->free_[index]->next);
}

void FramePool::deallocate(void* frame, std::size_t size) noexcept {
  FramePool* const pool = current_pool;
  const std::size_t index = size_class(size);
  if (pool == nullptr || index >= pool->free_.size() || pool->bytes_ + size > max_pooled_bytes) {
    ::operator delete(frame);
    return;
  }
  pool->bytes_ += index * frame_granule;
  pool->free_[index] = new (frame) Block{pool->free_[index]};
}

void TaskGroup::spawn(Task<void> task, Caller* caller) noexcept {
  REDLEASE_ASSERT(FramePool::current() != nullptr);  // a task runs under its loop's lock
  const auto handle = std::exchange(task.handle_, {});
  Promise<void>& promise = handle.promise();
  promise.detached = true;
  promise.caller = caller;
  promise.link = &first_;
  promise.next = std::exchange(first_, &promise);
  if (promise.next != nullptr) promise.next->link = &promise.next;
  handle.resume();
}

void TaskGroup::cancel() noexcept {
  while (first_ != nullptr) std::coroutine_handle<Promise<void>>::from_promise(*first_).destroy();
}

}  // namespace redlease::inline v0::detail
