#include "drivers/openstack/clouds_yaml.h"

#include <fmt/format.h>

#include <filesystem>

#include "drivers/openstack/failure.h"
#include "drivers/yaml/document.h"
#include "reactor/fd.h"

namespace drivers::openstack {

namespace {

using Values = std::map<std::string, std::string>;

constexpr std::array kKeys{"auth_url",
                           "application_credential_id",
                           "application_credential_secret",
                           "region_name",
                           "interface",
                           "cacert",
                           "verify"};

[[noreturn]] void refuse_line(const std::string& path, const YAML::Mark& mark,
                              const std::string& why) {
  throw Failure{Errc::refused, fmt::format("{}:{}: {}", path, mark.line + 1, why)};
}

// Returns a null node if there is no such key. Of a key that is there twice, yaml-cpp would take
// the first, and OpenStack's clients the last.
YAML::Node value_in(const std::string& path, const YAML::Node& map, const std::string& key) {
  std::optional<YAML::Node> out;
  if (!map.IsMap()) return {};
  for (const auto& pair : map) {
    if (pair.first.Scalar() != key) continue;
    if (out) refuse_line(path, pair.first.Mark(), "`" + key + "` is given twice; keep one");
    out.emplace(pair.second);
  }
  return out.value_or(YAML::Node{});
}

bool is_false(const std::string& text) {
  return !YAML::Node{text}.as<bool>(true);
}

// Returns false if the file has no such cloud. The message of yaml-cpp may quote a secret, so the
// error gives only the line.
bool add_entry(const std::string& path, const std::string& name, Values& into) {
  const auto text = reactor::read_file(path, 1 << 20);
  if (!text.ok())
    throw Failure{Errc::refused,
                  path + ": " + text.error().detail +
                      "; check openstack.clouds_file, and that the user nemuri may read it"};
  const auto [root, problem] = yaml::parse(text.value());
  if (problem) refuse_line(path, problem->mark, "is no valid clouds.yaml");
  const YAML::Node cloud = value_in(path, value_in(path, root, "clouds"), name);
  for (const YAML::Node& section : {cloud, value_in(path, cloud, "auth")})
    for (const char* key : kKeys)
      if (const YAML::Node value = value_in(path, section, key); value.IsScalar())
        into[key] = value.Scalar();
  return cloud.IsMap();
}

}  // namespace

Credential read_credential(const OpenStackSettings& settings) {
  const std::string &path = settings.clouds_file, &name = settings.cloud;
  Values values;
  if (!add_entry(path, name, values))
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
                    .any = is_false(values["verify"]),
                    .advice = "name its CA as `cacert` in " + path}};
}

}  // namespace drivers::openstack
