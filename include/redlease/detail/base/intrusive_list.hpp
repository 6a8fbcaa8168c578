#pragma once
// A doubly linked list whose links are stored in its items. It holds things that wait, such as the requests in a Link's
// backlog, and an item leaves the list by itself when it is destroyed. It is not thread-safe.

namespace redlease::inline v0::detail {

// The base class of a list's items. An object that must be in several lists at once derives from it with several Tags.
template <class Tag = void>
class ListHook {
 public:
  ListHook() noexcept = default;
  ListHook(const ListHook&) = delete;
  ListHook& operator=(const ListHook&) = delete;
  ~ListHook() { unlink(); }

  bool is_linked() const noexcept { return next_ != this; }
  void unlink() noexcept {
    previous_->next_ = next_;
    next_->previous_ = previous_;
    previous_ = next_ = this;
  }

 private:
  template <class, class>
  friend class IntrusiveList;
  ListHook* previous_{this};
  ListHook* next_{this};
};

// A queue of objects that derive from ListHook<Tag>. It owns nothing and never allocates.
template <class T, class Tag = void>
class IntrusiveList {
 public:
  bool empty() const noexcept { return !head_.is_linked(); }
  bool has_several() const noexcept { return head_.next_ != head_.previous_; }
  // front(), back() and pop_front() return null if the list is empty.
  T* front() const noexcept { return empty() ? nullptr : static_cast<T*>(head_.next_); }
  T* back() const noexcept { return empty() ? nullptr : static_cast<T*>(head_.previous_); }
  T* pop_front() noexcept {
    T* const first = front();
    head_.next_->unlink();
    return first;
  }

  // Appends the item. If it is in a list already, it is removed from there first.
  void push_back(T& item) noexcept {
    ListHook<Tag>& hook = item;
    hook.unlink();
    hook.previous_ = head_.previous_;
    hook.next_ = &head_;
    head_.previous_->next_ = &hook;
    head_.previous_ = &hook;
  }

  // Calls `visit` for each item in order. `visit` may remove the item that it is called with, but no other.
  template <class Visit>
  void for_each(Visit visit) const {
    ListHook<Tag>* hook = head_.next_;
    while (hook != &head_) {
      ListHook<Tag>* const next = hook->next_;
      visit(static_cast<T&>(*hook));
      hook = next;
    }
  }

 private:
  ListHook<Tag> head_;
};

}  // namespace redlease::inline v0::detail
