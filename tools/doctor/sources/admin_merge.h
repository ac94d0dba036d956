// Adds the short, dense series of the admin API to scraped ones, which are often long and sparse.
#pragma once

#include "tools/doctor/sources/admin_sampler.h"

namespace squall::doctor {

// The observation has the history's cluster, and may have scraped series. Those keep their pace, and nothing that they
// already measure is added.
void add_admin_series(const AdminHistory& history, Observation& observation);

}  // namespace squall::doctor
