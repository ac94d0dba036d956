#include "reports/run_page/run_page.h"

#include "reports/html/templates.h"

namespace squall::reports {

std::string run_page(std::string_view run_json, std::string_view bundle) {
  const std::string data = json_element("run-data", run_json) + json_element("bundle-data", bundle);
  return fill_template(run_page_template(), {{"@DATA@", data}, {"@CHART_JS@", chart_js()}});
}

}  // namespace squall::reports
