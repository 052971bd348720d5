// A thread that tells peers "this process is alive" while an event loop is blocked, usually by the
// disk. It touches no file, so only a stopped or dead process silences it.
//
// The owner calls Touch on every tick. Once a touch is overdue, the thread sends one fixed frame on
// each registered socket per interval. All public methods run on the owner's thread.
#pragma once

#include <pthread.h>

#include <array>
#include <cstdint>
#include <mutex>
#include <vector>

namespace lograft {

class StallBeacon {
 public:
  struct Timing {
    int64_t overdue_ms;
    int64_t interval_ms;
  };

  StallBeacon(std::vector<uint8_t> frame, Timing timing);
  ~StallBeacon();
  StallBeacon(const StallBeacon&) = delete;
  StallBeacon& operator=(const StallBeacon&) = delete;

  // Returns an errno value.
  int Start();
  // Joins the thread and closes every socket. May be called again.
  void Stop();

  // Registers a duplicate of a non-blocking socket. Returns its key, or a negative errno.
  int Add(int fd);
  void Remove(int key);

  // Returns the longest time since the previous touch in which neither thread gave a sign of life.
  int64_t Touch();

 private:
  static void* Run(void* self);
  // Sends the frame if a touch is overdue. Returns how long to sleep.
  int64_t Step();
  void NoteSignOfLife(int64_t now_ms);

  std::vector<uint8_t> frame_;
  const Timing timing_;
  pthread_t thread_ = {};
  bool is_running_ = false;
  // A timed wait on a condition variable needs glibc 2.30, so the thread polls a pipe instead.
  std::array<int, 2> stop_pipe_ = {-1, -1};

  // Guards the fields below.
  std::mutex mutex_;
  std::vector<int> sockets_;
  int64_t touched_ms_;
  int64_t alive_ms_;
  int64_t longest_silence_ms_ = 0;
};

}  // namespace lograft
