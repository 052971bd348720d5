// The LZ4 block decoder against one that copies a byte at a time. The input is the window's size,
// the free space after it, and the block.
#include <cstdlib>
#include <optional>
#include <vector>

#include "../../../native/core/lz4_block.h"
#include "targets.h"

namespace lograft::fuzz {
namespace {

using Bytes = std::vector<uint8_t>;

std::optional<size_t> ModelLength(Input* in, size_t nibble) {
  size_t length = nibble;
  for (bool has_more = nibble == 15; has_more;) {
    if (in->IsAtEnd()) return std::nullopt;
    const uint8_t more = in->U8();
    length += more;
    has_more = more == 255;
  }
  return length;
}

// Appends to `output`. False if the block is invalid or does not fit.
bool ModelDecode(Input in, Bytes* output, size_t capacity) {
  while (!in.IsAtEnd()) {
    const size_t token = in.U8();
    const std::optional<size_t> literals = ModelLength(&in, token / 16);
    if (!literals || *literals > in.size()) return false;
    for (size_t i = 0; i < *literals; i++) output->push_back(in.U8());
    if (output->size() > capacity) return false;
    if (in.size() < 2) return in.IsAtEnd();
    const size_t low = in.U8();
    const size_t distance = low + (size_t{256} * in.U8());
    const std::optional<size_t> match = ModelLength(&in, token % 16);
    if (!match || distance == 0 || distance > output->size()) return false;
    for (size_t i = 0; i < *match + 4; i++) output->push_back((*output)[output->size() - distance]);
  }
  return false;
}

}  // namespace

void FuzzLz4Block(Input in) {
  const size_t window_bytes = in.U8();
  const size_t capacity = window_bytes + (in.U16() % 2048);
  Bytes expected(Pattern(), Pattern() + window_bytes);
  // Exactly as large as the capacity, so that the sanitizer sees any overrun.
  Bytes output(Pattern(), Pattern() + capacity);
  const int64_t length =
      Lz4BlockDecoder::Decode(in.data(), in.size(), output.data(), window_bytes, capacity);
  if (ModelDecode(in, &expected, capacity) != (length >= 0)) std::abort();
  if (length < 0) return;
  output.resize(window_bytes + static_cast<size_t>(length));
  if (output != expected) std::abort();
}

}  // namespace lograft::fuzz
