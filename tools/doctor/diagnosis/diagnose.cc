#include "tools/doctor/diagnosis/diagnose.h"

#include <algorithm>

#include "tools/doctor/diagnosis/coverage.h"
#include "tools/doctor/diagnosis/health.h"
#include "tools/doctor/diagnosis/ranking.h"
#include "tools/doctor/diagnosis/traffic.h"

namespace squall::doctor {

Report diagnose(const Observation& whole, std::span<const Observation> parts) {
  const ClusterView view{whole};
  Report report{
      .sources = whole.sources, .window = view.time.window(), .cluster = whole.cluster, .blind_spots = whole.blind_spots};
  add_blind_spots(view, report.blind_spots);

  Examination all = examine(whole, view);
  for (const Observation& part : parts) add_new_suspects(all.suspects, examine(part, ClusterView{part}).suspects);
  report.findings = rank_findings(view, std::move(all.suspects));
  report.not_judged = std::move(all.not_judged);
  // A rule may find its cause in other metrics than those that it needs to rule it out.
  std::erase_if(report.not_judged, [&report](const SkippedCause& one) {
    return std::ranges::count(report.findings, one.cause, &Finding::cause) > 0;
  });
  if (whole.cluster.software == "squall") {
    for (SkippedCause& one : report.not_judged) {
      one.why.resize(std::min({one.why.size(), one.why.find(" (on Kafka, "), one.why.find(", for which Kafka ")}));
    }
  }
  add_health(view, report);
  add_traffic(view, report);
  return report;
}

}  // namespace squall::doctor
