#include "drivers/openstack/clouds_yaml.h"

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <filesystem>

#include "drivers/openstack/failure.h"
#include "reactor/fd.h"

namespace drivers::openstack {

namespace {

using Values = std::map<std::string, std::string>;

void add_scalars(const YAML::Node& map, Values& into) {
  if (!map || !map.IsMap()) return;
  for (const auto& pair : map)
    if (pair.second.IsScalar()) into[pair.first.Scalar()] = pair.second.Scalar();
}

// The message of yaml-cpp may quote the file, so the error gives only the line.
void add_entry(const std::string& path, const std::string& name, Values& into) {
  const auto text = reactor::read_file(path, 1 << 20);
  if (!text.ok())
    throw Failure{Errc::refused,
                  path + ": " + text.error().detail +
                      "; check openstack.clouds_file, and that the user nemuri may read it"};
  try {
    const YAML::Node root = YAML::Load(text.value());
    if (!root["clouds"] || !root["clouds"][name]) return;
    add_scalars(root["clouds"][name], into);
    add_scalars(root["clouds"][name]["auth"], into);
  } catch (const YAML::Exception& fault) {
    throw Failure{Errc::refused,
                  path + ":" + std::to_string(fault.mark.line + 1) + ": is no valid clouds.yaml"};
  }
}

}  // namespace

Credential read_credential(const OpenStackSettings& settings) {
  const std::string &path = settings.clouds_file, &name = settings.cloud;
  Values values;
  add_entry(path, name, values);
  if (values.empty())
    throw Failure{Errc::refused, path + " has no cloud `" + name + "`; correct openstack.cloud"};
  std::error_code missing;
  const auto secure = std::filesystem::path{path}.replace_filename("secure.yaml");
  if (std::filesystem::exists(secure, missing)) add_entry(secure, name, values);
  for (const char* key : {"auth_url", "application_credential_id", "application_credential_secret"})
    if (values[key].empty())
      throw Failure{Errc::refused, fmt::format("{}: the cloud `{}` lacks auth.{}; nemuri logs in "
                                               "with an application credential (docs/openstack.md)",
                                               path, name, key)};
  const std::string& interface = values["interface"];
  return {.auth_url = values["auth_url"],
          .id = values["application_credential_id"],
          .secret = values["application_credential_secret"],
          .region = values["region_name"],
          .interface = interface.empty() ? "public" : interface.substr(0, interface.find("URL")),
          .trust = {.ca_file = values["cacert"],
                    .pin = {},
                    .any = values["verify"] == "false" || values["verify"] == "False",
                    .advice = "name its CA as `cacert` in " + path}};
}

}  // namespace drivers::openstack
