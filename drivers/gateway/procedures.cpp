#include "drivers/gateway/procedures.h"

#include <algorithm>
#include <array>
#include <map>

namespace drivers::gateway {

namespace {

std::map<std::uint32_t, Procedure> make_table() {
  using enum Route;
  using enum Object;
  std::map<std::uint32_t, Procedure> out;
  const auto add = [&](Procedure procedure, auto... numbers) {
    (out.emplace(numbers, procedure), ...);
  };
  add({connection}, 1, 2, 60, 66, 110, 149, 360, 361);
  add({list}, 21, 22, 23, 24, 25, 37, 51, 273);
  add({stats}, 344);
  // Getters.
  add({vm_read}, 14, 15, 16, 17, 18, 19, 20, 56, 57, 64, 65, 121, 150, 151, 159, 163, 183, 194, 198,
      200, 202, 206, 212, 223, 229, 230, 238, 243, 253, 255, 257, 262, 263, 265, 278, 280, 298, 351,
      353, 365, 388, 396, 422, 426, 449);
  // Monitoring also peeks, asks the guest's agent, and sets the period of statistics.
  add({vm_read}, 103, 104, 211, 242, 277, 299, 308, 337, 349, 371, 387, 418, 420, 424, 427);
  add({snapshot_read}, 187, 188, 189, 190, 191, 274, 413, 415);
  add({snapshot_read, snapshot}, 186, 244, 246, 247, 271, 272, 275, 412, 414, 416);
  add({vm_change, snapshot}, 192, 193, 417);
  add({vm_change, running_vm}, 12, 27, 28, 33, 34, 234, 258, 335, 336);
  add({disk_change}, 8, 160, 174);
  add({start}, 9, 196);
  add({define}, 10, 11, 350);
  add({graphics}, 249, 343);
  // The node.
  add({host_read}, 3, 4, 5, 6, 7, 59, 101, 102, 122, 135, 136, 157, 158, 162, 203, 227, 228, 289,
      293, 312, 340, 342, 393, 394, 395);
  // Its devices and interfaces.
  add({host_read}, 111, 112, 113, 114, 115, 116, 117, 126, 127, 128, 129, 130, 137, 138, 156, 284,
      285, 297, 433, 435, 436);
  // Lists and lookups of shared objects.
  add({host_read}, 36, 38, 46, 50, 52, 71, 72, 73, 74, 75, 84, 139, 140, 141, 143, 145, 147, 175,
      176, 178, 179, 281, 283, 286, 287, 391, 397, 398, 401, 403);
  add({host_read, network}, 43, 44, 45, 152, 153, 341, 404, 405, 407, 409, 445);
  add({host_read, filter}, 177);
  add({host_read, pool}, 83, 87, 88, 89, 154, 155);
  add({uuid_lookup}, 47, 85);
  add({volume_lookup}, 96, 97);
  add({volume_lookup, pool}, 95);
  add({volume_read, pool}, 91, 92, 282);
  add({volume_read, volume}, 86, 98, 99, 100, 378);
  add({volume_change, pool}, 93, 125);
  add({volume_change, volume}, 94, 165, 208, 209, 259, 260);
  add({shared_define, pool}, 76, 77);
  add({shared_define, network}, 40, 41, 432, 437);
  add({shared_define, filter}, 180, 431);
  add({shared_define}, 142);
  add({shared_change, pool}, 78, 79, 80, 81, 82, 90);
  add({shared_change, network}, 39, 42, 48, 49, 291, 444);
  add({shared_change, filter}, 181);
  add({shared_change}, 144, 146);
  add({subscribe}, 313, 316, 368, 374, 380);
  add({unsubscribe}, 314, 317, 369, 375, 381);
  add({migration}, 61, 62, 63, 108, 109, 148, 213, 214, 215, 216, 217, 218, 302, 303, 304, 305, 306,
      307, 364);
  add({saved_memory}, 54, 55, 182, 232, 233, 235, 236, 440, 441);
  add({one_host}, 105, 106, 118, 119, 120, 123, 124, 131, 132, 133, 134, 167, 168, 220, 221, 222,
      250, 288, 301, 309, 310, 347, 399, 400, 406, 408, 410, 419, 428, 429, 430, 434, 443, 447);
  return out;
}

}  // namespace

Procedure procedure_of(const Message& call) {
  constexpr std::uint32_t kMonitorCommand = 1, kAgentCommand = 3;
  static const auto kTable = make_table();
  if (call.program == Program::qemu &&
      (call.procedure == kMonitorCommand || call.procedure == kAgentCommand))
    return {Route::guest_command, Object::running_vm};
  if (call.program != Program::remote) return {Route::one_host};
  const Procedure found = kTable.contains(call.procedure) ? kTable.at(call.procedure) : Procedure{};
  return call.type == Type::call || found.route == Route::graphics ? found
                                                                   : Procedure{Route::one_host};
}

bool changes_something(Route route) {
  using enum Route;
  constexpr std::array kChanges{vm_change, guest_command, disk_change,   start,        define,
                                graphics,  volume_change, shared_define, shared_change};
  return std::ranges::count(kChanges, route) > 0;
}

// A console, an upload, a download, a screenshot, a channel.
bool opens_stream(const Message& call) {
  return std::ranges::count(std::array{201U, 208U, 209U, 211U, 296U}, call.procedure) > 0;
}

std::optional<std::uint32_t> lookup_of(Object object) {
  if (object == Object::pool) return proc::pool_lookup;
  if (object == Object::network) return proc::network_lookup;
  if (object == Object::filter) return proc::filter_lookup;
  return std::nullopt;
}

// Networks, storage pools, node devices and secrets have two kinds of events each.
std::uint32_t subscription_of(const Message& event) {
  static const std::map<std::uint32_t, std::uint32_t> kOthers{{315, 313}, {446, 313}, {370, 368},
                                                              {373, 368}, {376, 374}, {377, 374},
                                                              {382, 380}, {383, 380}};
  return kOthers.contains(event.procedure) ? kOthers.at(event.procedure)
                                           : proc::subscribe_to_domains;
}

}  // namespace drivers::gateway
