// A libuv handle that is closed when its owner is destroyed or reset.
//
// libuv still writes to a handle until its close callback has run. The memory is freed only then.
// In callbacks that run in the meantime, the handle's `data` is null.
#pragma once

#include <uv.h>

#include <memory>

namespace reactor {

template <class Handle>
uv_handle_t* base(Handle* handle) {
  return reinterpret_cast<uv_handle_t*>(handle);
}

template <class Handle>
struct CloseAndDelete {
  void operator()(Handle* handle) const {
    handle->data = nullptr;
    uv_close(base(handle), [](uv_handle_t* closed) { delete reinterpret_cast<Handle*>(closed); });
  }
};

/// Only for handles that were initialised: libuv cannot close others.
template <class Handle>
using Owned = std::unique_ptr<Handle, CloseAndDelete<Handle>>;

}  // namespace reactor
