// The time zone that the variable TZ selects. Abseil's LocalTimeZone knows no POSIX rules such as "BRT3", and takes UTC
// for whatever it does not know.
#ifndef FILA_COMMON_TIME_LOCAL_ZONE_H_
#define FILA_COMMON_TIME_LOCAL_ZONE_H_

#include <functional>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace fila {

// How far a zone's clocks are ahead of UTC at a time.
using ZoneOffsets = std::function<absl::Duration(absl::Time)>;

ZoneOffsets OffsetsOf(absl::TimeZone zone);

// TZ can be a name, a path or a POSIX rule, with or without a colon in front. If it is empty, the zone is UTC; if it is
// not set, the system's. Anything else gets INVALID_ARGUMENT. Don't change TZ while you use the result.
absl::StatusOr<ZoneOffsets> LocalOffsets();

// For printing `time` with its offset, which makes it right in any zone. So this is UTC if TZ means nothing.
absl::TimeZone LocalZoneAt(absl::Time time);

// The time at which the zone's clocks show what those of UTC show at `reading`. If they skip or repeat it, the offset
// from before the change applies.
absl::Time WhenClocksShow(absl::Time reading, const ZoneOffsets& offsets);

}  // namespace fila

#endif  // FILA_COMMON_TIME_LOCAL_ZONE_H_
