// The stall beacon for JavaScript. Every function runs on the JavaScript thread. A beacon holds no
// libuv handle, so a finalizer is enough to stop it when its environment ends.
#include <memory>
#include <vector>

#include "../core/stall_beacon.h"
#include "args.h"
#include "functions.h"

namespace lograft::bind {
namespace {

using Handle = Napi::External<StallBeacon>;

// The beacon in the first argument, or nullptr with an exception pending.
StallBeacon* Unwrap(const Napi::CallbackInfo& info) {
  if (info[0].IsExternal()) return info[0].As<Handle>().Data();
  Napi::TypeError::New(info.Env(), "expected a stall beacon").ThrowAsJavaScriptException();
  return nullptr;
}

Napi::Value Open(const Napi::CallbackInfo& info) {
  Args args(info);
  const Bytes frame = args.View(0);
  const StallBeacon::Timing timing = {args.Integer(1, 1), args.Integer(2, 1)};
  if (!args.ok()) return info.Env().Undefined();
  auto beacon = std::make_unique<StallBeacon>(
      std::vector<uint8_t>(frame.data, frame.data + frame.length), timing);
  const int error = beacon->Start();
  if (error != 0) {
    ThrowErrno(info.Env(), error, "stall beacon");
    return info.Env().Undefined();
  }
  return Handle::New(info.Env(), beacon.release(),
                     [](Napi::Env, StallBeacon* owned) { delete owned; });
}

Napi::Value Add(const Napi::CallbackInfo& info) {
  Args args(info);
  const int32_t fd = args.Int32(1);
  StallBeacon* beacon = args.ok() ? Unwrap(info) : nullptr;
  if (beacon == nullptr) return info.Env().Undefined();
  return Napi::Number::New(info.Env(), beacon->Add(fd));
}

Napi::Value Remove(const Napi::CallbackInfo& info) {
  Args args(info);
  const int32_t key = args.Int32(1);
  StallBeacon* beacon = args.ok() ? Unwrap(info) : nullptr;
  if (beacon != nullptr) beacon->Remove(key);
  return info.Env().Undefined();
}

Napi::Value Touch(const Napi::CallbackInfo& info) {
  StallBeacon* beacon = Unwrap(info);
  if (beacon == nullptr) return info.Env().Undefined();
  return Napi::Number::New(info.Env(), static_cast<double>(beacon->Touch()));
}

Napi::Value Close(const Napi::CallbackInfo& info) {
  StallBeacon* beacon = Unwrap(info);
  if (beacon != nullptr) beacon->Stop();
  return info.Env().Undefined();
}

}  // namespace

void RegisterBeacon(Napi::Env env, Napi::Object exports) {
  Export<Open>(env, exports, "beaconOpen");
  Export<Add>(env, exports, "beaconAdd");
  Export<Remove>(env, exports, "beaconRemove");
  Export<Touch>(env, exports, "beaconTouch");
  Export<Close>(env, exports, "beaconClose");
}

}  // namespace lograft::bind
