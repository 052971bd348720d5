// Decodes one LZ4 block into the caller's memory. The input is untrusted: every length is checked
// before it is used. Pure.
//
// A block is a series of sequences, the last of which ends after its literals:
//
//   token 1 | more literal length 0.. | literals | distance 2 (LE) | more match length 0..
//
// The token's high nibble is the literal length and its low nibble the match length minus 4. A
// nibble of 15 continues in bytes that are added to it, up to the first one below 255.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace lograft {

class Lz4BlockDecoder {
 public:
  // `output[0, window_bytes)` is earlier output that matches may refer to, and the block is decoded
  // after it. Bytes between the block's end and `capacity` may be overwritten. Returns the decoded
  // length, or -1 if the block is invalid or does not fit.
  static int64_t Decode(const uint8_t* block, size_t length, uint8_t* output, size_t window_bytes,
                        size_t capacity) {
    if (window_bytes > capacity) return -1;
    Lz4BlockDecoder decoder(block, length, output, window_bytes, capacity);
    return decoder.Run() ? decoder.out_ - (output + window_bytes) : -1;
  }

 private:
  // Most copies are short, and one of a constant size is a single instruction.
  static constexpr size_t kStrideBytes = 16;
  static constexpr size_t kNibbleMax = 15;
  static constexpr size_t kMatchBytesMin = 4;

  Lz4BlockDecoder(const uint8_t* block, size_t length, uint8_t* output, size_t window_bytes,
                  size_t capacity)
      : in_(block),
        in_end_(block + length),
        window_(output),
        out_(output + window_bytes),
        out_end_(output + capacity) {}

  size_t InputLeft() const { return static_cast<size_t>(in_end_ - in_); }
  size_t OutputLeft() const { return static_cast<size_t>(out_end_ - out_); }

  bool Run() {
    while (InputLeft() > 0) {
      const size_t token = *in_++;
      size_t literal_bytes = token >> 4U;
      if (!ReadLength(&literal_bytes) || !CopyLiterals(literal_bytes)) return false;
      if (InputLeft() < 2) return InputLeft() == 0;
      const size_t distance = in_[0] | static_cast<size_t>(in_[1]) << 8U;
      in_ += 2;
      size_t match_bytes = token & kNibbleMax;
      if (!ReadLength(&match_bytes)) return false;
      if (!CopyMatch(distance, match_bytes + kMatchBytesMin)) return false;
    }
    return false;
  }

  // Adds the continuation bytes, if any, to a nibble.
  bool ReadLength(size_t* length) {
    if (*length < kNibbleMax) return true;
    while (InputLeft() > 0) {
      const uint8_t more = *in_++;
      *length += more;
      if (more < UINT8_MAX) return true;
    }
    return false;
  }

  bool CopyLiterals(size_t length) {
    const size_t left = std::min(InputLeft(), OutputLeft());
    if (length > left) return false;
    if (length <= kStrideBytes && left >= kStrideBytes) {
      std::memcpy(out_, in_, kStrideBytes);
    } else if (length > 0) {
      std::memcpy(out_, in_, length);
    }
    in_ += length;
    out_ += length;
    return true;
  }

  bool CopyMatch(size_t distance, size_t length) {
    if (distance == 0 || distance > static_cast<size_t>(out_ - window_)) return false;
    if (length > OutputLeft()) return false;
    const uint8_t* from = out_ - distance;
    if (distance >= kStrideBytes && OutputLeft() - length >= kStrideBytes) {
      for (size_t at = 0; at < length; at += kStrideBytes) {
        std::memcpy(out_ + at, from + at, kStrideBytes);
      }
      out_ += length;
      return true;
    }
    // A match that overlaps its output repeats with the period `distance`, so each copy doubles.
    while (length > 0) {
      const size_t part = std::min(length, static_cast<size_t>(out_ - from));
      std::memcpy(out_, from, part);
      out_ += part;
      length -= part;
    }
    return true;
  }

  const uint8_t* in_;
  const uint8_t* in_end_;
  const uint8_t* window_;
  uint8_t* out_;
  uint8_t* out_end_;
};

}  // namespace lograft
