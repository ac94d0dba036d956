// Each function is defined in sim/features/NAME/remedies/.
#pragma once

#include <array>

#include "sim/analysis/remedy_list.h"

namespace squall::scenarios {

void add_records_remedies(RemedyList& list);
void add_replication_remedies(RemedyList& list);
void add_groups_remedies(RemedyList& list);
void add_storage_remedies(RemedyList& list);
void add_quorum_remedies(RemedyList& list);
void add_zookeeper_remedies(RemedyList& list);
void add_transactions_remedies(RemedyList& list);
void add_compaction_remedies(RemedyList& list);
void add_tiered_remedies(RemedyList& list);
void add_link_remedies(RemedyList& list);
void add_security_remedies(RemedyList& list);
void add_share_remedies(RemedyList& list);

// In the order in which equally good remedies are proposed.
inline constexpr std::array feature_remedies{&add_records_remedies,      &add_replication_remedies, &add_groups_remedies,
                                             &add_storage_remedies,      &add_quorum_remedies,      &add_zookeeper_remedies,
                                             &add_transactions_remedies, &add_compaction_remedies,  &add_tiered_remedies,
                                             &add_link_remedies,         &add_security_remedies,    &add_share_remedies};

}  // namespace squall::scenarios
