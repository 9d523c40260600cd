// A module of ipmi_sim, for two commands that it does not know. They are answered from files in the
// folder that its option names: Get ACPI Power State (IPMI 2.0 §20.7) from `power` (1 S0, 3 S3,
// else S5), and Get Power Reading (DCMI 1.5 §6.6.1) from `watts`. A negative number there is a
// completion code. The file `acpi` replaces `power` for the first command, and a 1 in `inactive`
// clears the flag "is measuring".
#include <cstdio>
#include <cstring>
#include <string>

extern "C" {
#include <OpenIPMI/ipmi_auth.h>
#include <OpenIPMI/ipmi_msgbits.h>
#include <OpenIPMI/lanserv.h>
#include <OpenIPMI/mcserv.h>
#include <OpenIPMI/serv.h>
}

namespace {

std::string folder;  // NOLINT: the simulator gives handlers no data of their own

int number_in(const char* name) {
  int value = 0;
  if (FILE* file = std::fopen((folder + "/" + name).c_str(), "r")) {
    if (std::fscanf(file, "%d", &value) != 1) value = 0;
    std::fclose(file);
  }
  return value;
}

// Sees each message of a channel, and returns 1 if it answers. A module of OpenIPMI 2.0.37 cannot
// register a handler for one command.
int power_state(channel_t*, msg_t* message, unsigned char* reply, unsigned int* size) {
  if (message->netfn != IPMI_APP_NETFN || message->cmd != IPMI_GET_ACPI_POWER_STATE_CMD) return 0;
  const int value = number_in("acpi") != 0 ? number_in("acpi") : number_in("power");
  reply[0] = 0;
  reply[1] = value == 1 ? 0 : value == 3 ? 3 : 5;
  reply[2] = value == 1 ? 0 : 3;
  *size = 3;
  return 1;
}

// Also the least, the most and the average are what it uses now.
void power_reading(lmc_data_t*, msg_t* message, unsigned char* reply, unsigned int* size, void*) {
  constexpr unsigned char kGetPowerReading = 2, kDcmi = 0xdc, kMeasures = 0x40,
                          kInvalidCommand = 0xc1;
  constexpr unsigned int kSize = 19;
  std::memset(reply, 0, kSize);
  *size = message->cmd == kGetPowerReading ? kSize : 1;
  reply[0] = message->cmd == kGetPowerReading ? 0 : kInvalidCommand;
  if (message->cmd != kGetPowerReading) return;
  const int watts = number_in("watts");
  if (watts < 0) {
    reply[0] = static_cast<unsigned char>(-watts);
    *size = 1;
    return;
  }
  reply[1] = kDcmi;
  for (int at = 2; at < 10; at += 2) {
    reply[at] = static_cast<unsigned char>(watts % 256);
    reply[at + 1] = static_cast<unsigned char>(watts / 256);
  }
  reply[kSize - 1] = number_in("inactive") != 0 ? 0 : kMeasures;
}

}  // namespace

extern "C" int ipmi_sim_module_print_version(sys_data_t*, char*) {
  return 0;
}

extern "C" int ipmi_sim_module_init(sys_data_t*, const char* option) {
  constexpr unsigned char kDcmi = 0xdc;
  folder = option == nullptr ? "." : option;
  ipmi_emu_register_group_extension_handler(kDcmi, power_reading, nullptr);
  return 0;
}

// ipmi_sim takes commands that it does not know only from administrators. DCMI lets users measure.
extern "C" int ipmi_sim_module_post_init(sys_data_t* system) {
  for (int i = 0; i < IPMI_MAX_CHANNELS; ++i)
    if (channel_t* channel = system->chan_set[i]) {
      channel->oem_intf_recv_handler = power_state;
      channel->oem.oem_check_permitted = [](unsigned char, unsigned char function, unsigned char) {
        return function == IPMI_GROUP_EXTENSION_NETFN ? IPMI_PRIV_PERMITTED : IPMI_PRIV_INVALID;
      };
    }
  return 0;
}
