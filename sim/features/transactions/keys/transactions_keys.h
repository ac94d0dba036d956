// The `transactions` workload.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios {
namespace schema {

extern const FeatureKeys transactions_feature_keys;

}  // namespace schema

void check_transaction_references(const Scenario& scenario, ErrorSink& errors);

}  // namespace squall::scenarios
