#include "sim/features/applications/registry_service.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <ranges>
#include <utility>

#include "sim/engine/cluster.h"

namespace squall::scenarios {
namespace {

constexpr std::uint16_t registry_port = 8081;

bool has_registry_application(const Scenario& scenario) {
  return std::ranges::count(scenario.applications, "schema-registry", &ApplicationSpec::name) > 0;
}

// The application or the stub that may be the scenario's own registry, to judge by its port, its name or its command. Empty if
// there is none. A name such as user-registry is that of another kind of registry.
std::string own_registry_of(const Scenario& scenario) {
  static const BytePattern product =
      BytePattern::parse(R"((?i)(^|[^\w-]|(schemas?|avro|kafka|confluent|mock|fake)[-_]?)registry|karapace|apicurio|\b8081\b)")
          .value();
  static const BytePattern own_port = BytePattern::parse(R"([ =]8081\b)").value();  // not in a client's URL
  const auto is_awaited = [&](const ApplicationSpec& one) {
    return std::ranges::any_of(scenario.applications,
                               [&](const ApplicationSpec& other) { return std::ranges::count(other.after, one.name) > 0; });
  };
  for (const ApplicationSpec& one : scenario.applications) {
    const std::string words = fmt::format("{} {} {}", one.name, one.port, fmt::join(one.command, " "));
    if (scenario.applications.size() == 1 || words.contains("SCHEMA_REGISTRY_URL")) continue;
    const bool is_service = one.service.value_or(one.port != 0 || is_awaited(one));
    if (own_port.find(words) || (one.name.ends_with("registry") && product.find(one.name)) ||
        (is_service && (product.find(words) || one.name.contains("schema"))))
      return "the application " + one.name;
  }
  for (const StubSpec& one : scenario.stubs) {
    if (product.find(fmt::format("{} {} {}", one.name, one.host, one.port))) return "the stub " + one.name;
  }
  return {};
}

// The port is common, and a program may wait for its own server there.
bool wants_registry_at_localhost(const Scenario& scenario, const char* inherited_url) {
  return !scenario.schemas.empty() || std::ranges::any_of(scenario.applications, [&](const ApplicationSpec& one) {
    const auto own = one.env.find("SCHEMA_REGISTRY_URL");
    const char* const url = own != one.env.end() ? own->second.c_str() : inherited_url;
    const std::string_view text = url == nullptr ? "" : url;
    return text.contains("//localhost:8081") || text.contains("//127.0.0.1:8081");
  });
}

}  // namespace

RegistryRequest registry_request_of(const HttpMessage& message) {
  RegistryRequest request{.method = message.method, .body = message.body};
  for (const auto segment : std::views::split(message.path(), '/')) {
    if (!segment.empty()) request.path.push_back(percent_decoded({segment.begin(), segment.end()}));
  }
  for (const auto& [name, value] : message.parameters()) request.query.emplace(name, value);
  return request;
}

RegistryService::RegistryService(Cluster& cluster) : cluster_{cluster}, api_{cluster.scenario.schemas} {}

void RegistryService::listen(ApplicationNetwork& network) {
  if (has_registry_application(cluster_.scenario)) return;
  NetworkService service{.hosts = {"schema-registry", "schemaregistry"}, .port = registry_port};
  for (const ApplicationSpec& application : cluster_.scenario.applications) {
    for (const auto& [alias, name] : application.hosts) {
      if (name == service.hosts.front()) service.hosts.push_back(alias);
    }
  }
  const char* const inherited_url = std::getenv("SCHEMA_REGISTRY_URL");  // allowed: the programs inherit the same environment
  if (!wants_registry_at_localhost(cluster_.scenario, inherited_url))
    service.localhost_remedy = "if it needs a schema registry there, set SCHEMA_REGISTRY_URL=http://localhost:8081";
  // Without a schema, the program may be set up for another registry, or pass every KAFKA_* variable to librdkafka.
  if (!cluster_.scenario.schemas.empty()) {
    service.url_variables = {"SCHEMA_REGISTRY_URL", "KAFKA_SCHEMA_REGISTRY_URL", "SPRING_KAFKA_PROPERTIES_SCHEMA_REGISTRY_URL"};
  } else if (inherited_url == nullptr) {
    own_registry_ = own_registry_of(cluster_.scenario);
    if (own_registry_.empty()) service.url_variables = {"SCHEMA_REGISTRY_URL"};
    // A program that itself serves HTTP on that port must get the same variables after a restart.
    service.is_superseded = [this, &network, has_several = cluster_.scenario.applications.size() > 1] {
      const bool is_taken = has_several && std::ranges::any_of(network.listened_ports(), [](const auto& one) {
                              return one.second.contains(registry_port);
                            });
      if (is_taken && own_registry_.empty()) own_registry_ = "the program that listens on port 8081";
      return is_taken;
    };
  }
  server_.emplace(cluster_, network, std::move(service), [this](const HttpMessage& message) {
    ++requests_;
    RegistryResponse response = api_.respond(registry_request_of(message));
    return runtime::HttpResponse{response.status, {{"content-type", registry_content_type}}, std::move(response.body)};
  });
}

void RegistryService::decode(RecordStreams& topics) {
  const SchemaRegistry& registry = api_.registry();
  if (registry.schemas.empty()) return;
  for (RecordStream& stream : topics) {
    const TopicCodecs declared = registry.codecs_of(stream.name);
    for (StreamRecord& record : stream.records) {
      const auto decode_part = [&](std::optional<std::string>& part, const PartCodec& codec, std::string_view name) {
        if (!part) return;
        std::string id;
        for (const auto& [header, bytes] : record.content.headers) {
          if (header == fmt::format("__{}_schema_id", name)) id = bytes.value_or("");
        }
        if (auto json = registry.decode(codec, *part, id)) {
          part = std::move(json);
        } else if (codec.schema != nullptr || registry.schema_of(*part, id) != nullptr) {
          record.fits_no_schema = true;
          if (!first_misfit_.empty()) return;
          first_misfit_ = fmt::format("the {} at {}/{} offset {} fits no schema, so outcomes see its bytes", name, stream.name,
                                      stream.partition, record.content.offset);
        }
      };
      decode_part(record.content.key, declared.key, "key");
      decode_part(record.content.value, declared.value, "value");
    }
  }
}

RegistryUse RegistryService::use() const {
  RegistryUse use{requests_, {api_.notes().begin(), api_.notes().end()}};
  if (!first_misfit_.empty()) use.notes.push_back(first_misfit_);
  const auto lacks_id = [](const SchemaSpec& one) { return one.framed && one.id == 0; };
  if (has_registry_application(cluster_.scenario) && std::ranges::any_of(cluster_.scenario.schemas, lacks_id))
    use.notes.emplace_back(
        "Squall registers nothing with the application schema-registry; give each [[schema]] its `id` there");
  const auto lacks_url = [](const ApplicationSpec& one) { return !one.env.contains("SCHEMA_REGISTRY_URL"); };
  if (!own_registry_.empty() && std::ranges::any_of(cluster_.scenario.applications, lacks_url)) {
    use.notes.push_back(
        fmt::format("Squall did not set SCHEMA_REGISTRY_URL, because {} looks like a schema registry; to use Squall's, declare "
                    "a [[schema]]",
                    own_registry_));
  }
  if (server_ && !server_->problem().empty())
    use.notes.push_back("the schema registry rejected a request: " + server_->problem());
  return use;
}

}  // namespace squall::scenarios
