#include "tools/doctor/reports/page/doctor_page.h"

#include "reports/html/templates.h"
#include "tools/doctor/reports/page/trends.h"

namespace squall::reports {

std::string doctor_page(const doctor::Observation& observation, std::string_view report_json) {
  const std::string data =
      json_element("doctor-data", report_json) + json_element("trend-data", trends_json(observation).dump());
  return fill_template(doctor_page_template(), {{"@DATA@", data}, {"@CHART_JS@", chart_js()}});
}

}  // namespace squall::reports
