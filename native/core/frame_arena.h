// Allocates contiguous ranges for large frames from memory that the host can see, so that a frame
// is read from the socket into the place where it is used. First fit keeps the touched pages few.
// The arena never reads or writes its memory. One thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace lograft {

class FrameArena {
 public:
  FrameArena() = default;
  // Frames of at most `small_bytes` are refused.
  FrameArena(uint8_t* begin, uint8_t* end, size_t small_bytes)
      : begin_(begin), end_(end), small_bytes_(small_bytes) {}

  // Null if there is no gap. A frame gets at most a quarter, so one slow sender cannot take it all.
  uint8_t* Allocate(size_t size) {
    if (size <= small_bytes_ || size > static_cast<size_t>(end_ - begin_) / 4) return nullptr;
    uint8_t* gap = begin_;
    auto next = used_.begin();
    for (; next != used_.end() && static_cast<size_t>(next->begin - gap) < size; ++next) {
      gap = next->end;
    }
    if (static_cast<size_t>(end_ - gap) < size) return nullptr;
    used_.insert(next, {gap, gap + size});
    return gap;
  }

  // False if `data` was not allocated here.
  bool Free(const uint8_t* data) {
    const auto found = std::find_if(used_.begin(), used_.end(),
                                    [data](const Range& range) { return range.begin == data; });
    if (found == used_.end()) return false;
    used_.erase(found);
    return true;
  }

 private:
  struct Range {
    uint8_t* begin;
    uint8_t* end;
  };

  uint8_t* begin_ = nullptr;
  uint8_t* end_ = nullptr;
  size_t small_bytes_ = 0;
  std::vector<Range> used_;  // Invariant: ascending and disjoint.
};

}  // namespace lograft
