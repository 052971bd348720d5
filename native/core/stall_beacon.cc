#include "stall_beacon.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "../platform/platform.h"

namespace lograft {
namespace {

int64_t NowMs() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

void CloseIfOpen(int* fd) {
  if (*fd >= 0) close(std::exchange(*fd, -1));
}

}  // namespace

StallBeacon::StallBeacon(std::vector<uint8_t> frame, Timing timing)
    : frame_(std::move(frame)), timing_(timing), touched_ms_(NowMs()), alive_ms_(touched_ms_) {}

StallBeacon::~StallBeacon() { Stop(); }

int StallBeacon::Start() {
  if (pipe(stop_pipe_.data()) != 0) return errno;
  for (const int fd : stop_pipe_) fcntl(fd, F_SETFD, FD_CLOEXEC);
  const int error = platform::StartThread(&thread_, &StallBeacon::Run, this);
  is_running_ = error == 0;
  return error;
}

void StallBeacon::Stop() {
  CloseIfOpen(&stop_pipe_.back());
  if (std::exchange(is_running_, false)) pthread_join(thread_, nullptr);
  CloseIfOpen(&stop_pipe_.front());
  for (const int fd : sockets_) close(fd);
  sockets_.clear();
}

int StallBeacon::Add(int fd) {
  const int key = platform::Duplicate(fd);
  const std::lock_guard<std::mutex> lock(mutex_);
  if (key >= 0) sockets_.push_back(key);
  return key;
}

void StallBeacon::Remove(int key) {
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto found = std::find(sockets_.begin(), sockets_.end(), key);
  if (found == sockets_.end()) return;
  sockets_.erase(found);
  close(key);
}

int64_t StallBeacon::Touch() {
  const std::lock_guard<std::mutex> lock(mutex_);
  touched_ms_ = NowMs();
  NoteSignOfLife(touched_ms_);
  return std::exchange(longest_silence_ms_, 0);
}

void* StallBeacon::Run(void* self) {
  auto* beacon = static_cast<StallBeacon*>(self);
  pollfd stop = {beacon->stop_pipe_.front(), POLLIN, 0};
  while (poll(&stop, 1, static_cast<int>(beacon->Step())) <= 0) {
  }
  return nullptr;
}

int64_t StallBeacon::Step() {
  const std::lock_guard<std::mutex> lock(mutex_);
  const int64_t now_ms = NowMs();
  const int64_t due_ms = touched_ms_ + timing_.overdue_ms;
  if (now_ms < due_ms) return due_ms - now_ms;
  for (const int fd : sockets_) {
    iovec part = {frame_.data(), frame_.size()};
    const ssize_t sent = platform::Send(fd, &part, 1, false);
    // A partial frame would corrupt the stream. The owner sees the shutdown and reconnects.
    if (sent != static_cast<ssize_t>(frame_.size())) shutdown(fd, SHUT_RDWR);
  }
  NoteSignOfLife(now_ms);
  return timing_.interval_ms;
}

void StallBeacon::NoteSignOfLife(int64_t now_ms) {
  longest_silence_ms_ = std::max(longest_silence_ms_, now_ms - alive_ms_);
  alive_ms_ = now_ms;
}

}  // namespace lograft
