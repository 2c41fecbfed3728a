// Prints digests of the operations that ext/common/generators draws, to compare machines. There is a line for each
// combination of request distribution, length distribution and key order, in all three domains. See test_aarch64.py.
#include <array>
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <string>

#include "common/generators/digest.hpp"
#include "common/generators/operation_source.hpp"

using namespace ycsbpy;

namespace {

constexpr std::uint64_t kDrawn = 3000;

WorkloadSpec spec_of(int records, int lengths) {
    WorkloadSpec spec;
    spec.seed = 20260101;
    spec.recordcount = spec.insertcount = kMaxRecords;  // so many that the last bit of a result matters
    spec.proportions = {0.2, 0.2, 0.2, 0.15, 0.15, 0.1};
    spec.requestdistribution = static_cast<RequestDistribution>(records);
    spec.fieldlengthdistribution = static_cast<LengthDistribution>(lengths);
    spec.fieldlengthhistogram = {1, 0, 5, 2};
    spec.fieldlengthblocksize = 9;
    spec.scanlengthdistribution = lengths % 2 == 0 ? LengthDistribution::uniform : LengthDistribution::zipfian;
    spec.key_order = static_cast<KeyOrder>((records + lengths) % 3);
    for (int i = 0; i < 10; ++i) {
        spec.fieldnames.push_back("field" + std::to_string(i));
    }
    return spec;
}

}  // namespace

int main() {
    for (int records = 0; records < 7; ++records) {
        for (int lengths = 0; lengths < 4; ++lengths) {
            for (const PhaseKind phase_kind : {PhaseKind::load, PhaseKind::run, PhaseKind::warmup}) {
                const OperationSource source(spec_of(records, lengths));
                std::printf("%d %d %d %" PRIu64 "\n", records, lengths, static_cast<int>(phase_kind),
                            OperationHasher(source).run(phase_kind, 0, kDrawn, phase_kind != PhaseKind::warmup));
            }
        }
    }
    return 0;
}
