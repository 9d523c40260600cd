// Joins the hosts' lists of storage pools, volumes, networks, DHCP leases, filters or secrets.
// Pure.
#pragma once

#include <set>
#include <vector>

#include "drivers/gateway/rpc.h"

namespace drivers::gateway {

class MergedList {
 public:
  /// None: the call asks for no such list, and not for the length of one.
  static std::optional<MergedList> for_call(const Message& call);

  /// The call for each host. A length cannot be merged, so it asks for the names instead.
  const Message& question() const { return question_; }
  /// Takes a host's successful reply.
  void add(const Message& reply);
  Message reply() const;

 private:
  enum class Form { count, names, objects };
  MergedList(Form form, std::string_view fields, Message question, std::size_t max)
      : form_(form), fields_(fields), question_(std::move(question)), max_(max) {}

  Form form_;
  std::string_view fields_;  ///< of an item; see skip_field()
  Message question_;
  std::size_t max_;          ///< of the items that the client wants
  std::size_t longest_ = 0;  ///< count of a host; a client may ask for it without the objects
  std::set<std::string> keys_;
  std::vector<std::string> items_;
};

}  // namespace drivers::gateway
