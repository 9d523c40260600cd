#include "drivers/gateway/merged_list.h"

#include <algorithm>
#include <array>

#include "drivers/gateway/procedure_numbers.h"
#include "drivers/settings.h"
#include "drivers/xml/disks_xml.h"

namespace drivers::gateway {

namespace {

constexpr std::size_t kMaxItems = 16'384;  // libvirt's limit for these lists (remote_protocol.x)

/// The three procedures that list one kind of object. 0: there is none.
struct Listing {
  std::uint32_t count, names, objects;
  std::string_view fields;
};

constexpr auto kListings = std::to_array<Listing>({
    {proc::connect_num_of_storage_pools, proc::connect_list_storage_pools,
     proc::connect_list_all_storage_pools, "tu"},
    {proc::connect_num_of_defined_storage_pools, proc::connect_list_defined_storage_pools, 0, ""},
    {proc::connect_num_of_networks, proc::connect_list_networks, proc::connect_list_all_networks,
     "tu"},
    {proc::connect_num_of_defined_networks, proc::connect_list_defined_networks, 0, ""},
    {proc::connect_num_of_nwfilters, proc::connect_list_nwfilters, proc::connect_list_all_nwfilters,
     "tu"},
    {proc::connect_num_of_secrets, proc::connect_list_secrets, proc::connect_list_all_secrets,
     "unt"},
    {proc::storage_pool_num_of_volumes, proc::storage_pool_list_volumes,
     proc::storage_pool_list_all_volumes, "ttt"},
    {0, 0, proc::network_get_dhcp_leases, "tnnnootnoo"},
});

// t: a text; o: an optional text; u: a UUID; n: 32 bits.
void skip_field(char field, Decoder& in) {
  if (field == 't') in.text();
  if (field == 'o') in.optional_text();
  if (field == 'u') in.uuid();
  if (field == 'n') in.number();
}

// A volume begins with the name of its storage pool. No other object has the name of a hidden one.
std::string volume_name_in(std::string_view fields, const std::string& item) {
  Decoder in{item};
  if (fields == "ttt") in.text();
  return fields.starts_with('t') ? in.text() : "";
}

}  // namespace

// A call for names has the arguments of the call for their count, and then the most names.
std::optional<MergedList> MergedList::for_call(const Message& call) {
  if (call.procedure == 0) return std::nullopt;
  for (const Listing& listing : kListings) {
    const auto all_names = [&](std::string_view arguments) {
      return Encoder{}.raw(arguments).number(kMaxItems).call(listing.names);
    };
    if (call.procedure == listing.objects)
      return MergedList{Form::objects, listing.fields, call, kMaxItems};
    if (call.procedure == listing.count)
      return MergedList{Form::count, "t", all_names(call.body), kMaxItems};
    if (call.procedure != listing.names || call.body.size() < 4) continue;
    const std::string_view body = call.body;
    const std::size_t max = Decoder{body.substr(body.size() - 4)}.number();
    return MergedList{Form::names, "t", all_names(body.substr(0, body.size() - 4)), max};
  }
  return std::nullopt;
}

// Objects of one name are one, even if their UUIDs differ.
void MergedList::add(const Message& reply) {
  const bool is_known_by_name = fields_ == "t" || fields_ == "tu";
  Decoder in{reply.body};
  bool hides_one = false;
  for (std::uint32_t left = in.number(); left > 0 && in.ok(); --left) {
    const std::string_view begin = in.rest();
    for (const char field : fields_)
      skip_field(field, in);
    const std::string item{begin.substr(0, begin.size() - in.rest().size())};
    const std::string key = is_known_by_name ? Decoder{item}.text() : item;
    const bool is_hidden =
        key == kStatePool || xml::is_hidden_volume(volume_name_in(fields_, item));
    hides_one |= is_hidden;
    if (in.ok() && !is_hidden && items_.size() < max_ && keys_.insert(key).second)
      items_.push_back(item);
  }
  if (form_ == Form::objects && !hides_one) longest_ = std::max<std::size_t>(longest_, in.number());
}

Message MergedList::reply() const {
  Encoder out;
  out.number(items_.size());
  if (form_ == Form::count) return out.reply();
  for (const std::string& item : items_)
    out.raw(item);
  if (form_ == Form::objects) out.number(items_.empty() ? longest_ : items_.size());
  return out.reply();
}

}  // namespace drivers::gateway
