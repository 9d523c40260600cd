// The calls by which a client finds and opens the screens of a VM.
#include <libvirt/libvirt.h>

#include "drivers/gateway/call.h"
#include "drivers/xml/node_text.h"

namespace drivers::gateway {

namespace {

bool asks_for_running_vm(const Message& call) {
  Decoder in{call.body};
  in.domain();
  return (in.number() & (VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_MIGRATABLE)) == 0;
}

}  // namespace

// Terraform gets the host's own XML. It opens no screen, and would report each difference from its
// configuration as a change. A screen that the client could not open is shown as listening nowhere.
Call::Reply Call::read_definition() {
  Message reply = co_await read_vm(request_);
  if (!reply.ok() || !peer_.uses_libvirt_library || !asks_for_running_vm(request_)) co_return reply;
  std::string definition = Decoder{reply.body}.text();
  const std::vector<xml::Screen> screens = xml::read_screens(definition);
  if (screens.empty()) co_return reply;
  const VmId id = domain().vm;
  const auto vm = broker_.find(id);
  const bool runs = (vm && vm->active) || !xml::texts_at(definition, "domain/@id").empty();
  if (!runs) co_return reply;
  const bool may_view = peer_.role() == ClientRole::admin;
  const std::string host = exchange_ ? exchange_->link().address() : "";
  std::vector<std::string> sockets(screens.size());
  for (std::size_t index = 0; index < screens.size(); ++index)
    if (may_view && address_of(screens[index], host))
      sockets[index] = co_await shared_.screens.offer({id, index});
  co_return Encoder{}.text(xml::with_screens_at(std::move(definition), sockets)).reply();
}

// libvirt can pass a socket only on its own machine. So we connect to the VM's port instead.
Call::Reply Call::open_graphics() {
  if (request_.type != Type::call)
    co_return failure(VIR_ERR_OPERATION_UNSUPPORTED,
                      "the pool takes no socket from a client; call virDomainOpenGraphicsFD()");
  Decoder in{request_.body};
  const ScreenId id{.vm = in.domain().vm, .index = in.number()};
  auto connection = co_await connect_to_screen(shared_.loop, broker_, shared_.pki_path, id);
  if (!connection.ok()) co_return failure(connection.error());
  screen_ = std::move(connection).value();
  co_return Encoder{}.number(1).reply();
}

// virt-manager changes the password of a screen by sending its element back.
void Call::restore_screens_of_device() {
  Decoder in{request_.body};
  const Domain vm = in.domain();
  const std::string device = xml::with_own_screens(in.text());
  if (in.ok()) request_.body = Encoder{}.domain(vm).text(device).raw(in.rest()).take();
}

}  // namespace drivers::gateway
