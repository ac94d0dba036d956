// The fault phase of a run that has episodes and no application (docs/reference/episodes.md).
//
// A later fault could cure a hang, or earn a waiver that covers a loss. So the next episode starts only if the cluster is as
// good as new. Any doubt ends the fault phase, and leaves the verdict to the checks at the end of the run.
#pragma once

#include <functional>
#include <string_view>

namespace squall::scenarios {

struct Features;

// The timeline's entry after each episode that left no doubt.
inline constexpr std::string_view episode_checked_text = "the cluster has recovered, and its data is checked";

// Returns the function that advances the run through its episodes, or an empty one if it has none. The function must live as
// long as the run advances.
[[nodiscard]] std::function<void()> cluster_episodes(Features& features);

}  // namespace squall::scenarios
