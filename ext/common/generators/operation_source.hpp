// Generates operations and writes their keys and values. Definition: drawing.md.
//
// `generate` determines an operation. It allocates no memory if the `Operation` object is reused. `format_key_into` and
// `write_row` (or `write_value` for single values) then generate the bytes in the caller's memory. This works because a
// SplitMix64 generator can skip the random numbers for a value's bytes.
//
// Each thread needs its own copy. Copies share the state of inserts and deletes (`ExistingRecords`).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/generators/key_chooser.hpp"
#include "common/generators/key_names.hpp"
#include "common/generators/key_suffixes.hpp"
#include "common/generators/lengths.hpp"
#include "common/generators/live_keys.hpp"
#include "common/generators/loaded_records.hpp"
#include "common/generators/mix.hpp"
#include "common/generators/operation.hpp"
#include "common/generators/rng.hpp"
#include "common/generators/row_codec.hpp"
#include "common/generators/values.hpp"
#include "common/generators/workload_spec.hpp"

namespace ycsbpy {

/// Describes a workload written in Python: its field names, and a sample of its first operations. The sample shows the
/// engine which types of request to expect.
struct PythonWorkloadSchema {
    std::vector<std::string> field_names;  ///< the configured ones come first
    std::vector<Operation> examples;       ///< one early operation for each kind and set of fields
};

class OperationSource {
  public:
    /// Create a generator of YCSB operations. Throws std::invalid_argument if the parameters are invalid or
    /// inconsistent.
    explicit OperationSource(const WorkloadSpec& spec)
        : _spec(validated_copy(spec)),
          _keys(std::make_shared<ExistingRecords>(spec)),
          _loaded(std::make_shared<LoadProgressTracker>(spec)),
          _load(spec.seed, PhaseKind::load),
          _run(spec.seed, PhaseKind::run),
          _warmup(spec.seed, PhaseKind::warmup),
          _mix(spec.proportions),
          _chooser(spec),
          _scan_lengths(spec),
          _field_lengths(spec),
          _names(spec.keyprefix, spec.zeropadding, spec.key_order),
          _suffixes(spec) {}

    /// Create an `OperationSource` that only encodes keys and values. It is used when a Python workload generates the
    /// operations.
    [[nodiscard]] static OperationSource for_python_workload(
        std::vector<std::string> fields, bool blind_updates,
        std::shared_ptr<const PythonWorkloadSchema> python_workload_schema) {
        WorkloadSpec spec;
        spec.recordcount = spec.insertcount = spec.firstinsert = 1;
        spec.proportions[0] = 1;
        spec.fieldnames = std::move(fields);
        spec.blindupdates = blind_updates;
        OperationSource source(spec);
        source._external_info = std::move(python_workload_schema);
        return source;
    }

    /// The field names and example operations of a workload written in Python; null for the built-in YCSB workload.
    [[nodiscard]] const PythonWorkloadSchema* python_workload_schema() const noexcept { return _external_info.get(); }

    /// The names of a record's fields, indexed by field number. Includes any extra fields that a custom workload uses.
    [[nodiscard]] const std::vector<std::string>& field_names() const noexcept {
        return _external_info == nullptr ? _spec->fieldnames : _external_info->field_names;
    }

    /// Generate operation `number` of a phase, and store it in `op`.
    ///
    /// In a run or warm-up, this updates state that all threads share: an insert claims the next unused key, and a
    /// delete claims the oldest key.
    void generate(PhaseKind phase_kind, std::uint64_t number, Operation& op) {
        op.number = number;
        op.values.clear();
        if (phase_kind == PhaseKind::load) {
            const std::uint64_t record = _load_order ? _load_order(number) : _spec->insertstart + number;
            SplitMix64 rng = _load.stream(record);
            generate_insert(rng, record, op);
            return;
        }
        SplitMix64 rng = (phase_kind == PhaseKind::run ? _run : _warmup).stream(number);
        generate_operation_of_type(_mix.choose(rng.next()), rng, number, op);
    }

    /// Generate operation `number` with a fixed type, such as read or update, instead of a random one. A batch needs
    /// this, because all its rows must have the same type.
    void generate_operation_with_type(OpKind kind, PhaseKind phase_kind, std::uint64_t number, Operation& op) {
        if (phase_kind == PhaseKind::load) {
            generate(phase_kind, number, op);
            return;
        }
        op.number = number;
        op.values.clear();
        SplitMix64 rng = (phase_kind == PhaseKind::run ? _run : _warmup).stream(number);
        rng.skip(1);  // the draw that would choose the kind
        generate_operation_of_type(kind, rng, number, op);
    }

    [[nodiscard]] std::size_t key_buffer_size() const noexcept {
        return _names.output_buffer_bytes() + _suffixes.output_buffer_bytes();
    }

    /// Write a record's key and return its length. `out` must have `key_buffer_size()` bytes; all of them may be
    /// overwritten.
    [[nodiscard]] std::size_t format_key_into(std::uint64_t record, char* out) const noexcept {
        const std::size_t size = _names.write(record & ~kNonexistentRecordIdBit, out);
        return _suffixes.needs_suffix(record) ? _suffixes.append(record, out, size) : size;
    }

    /// Return the key of an operation. It may be written to `buffer_space`, which must have `key_buffer_size()` bytes.
    [[nodiscard]] std::string_view key_of(const Operation& op, char* buffer_space) const noexcept {
        return op.is_external ? op.python_supplied_key()
                              : std::string_view(buffer_space, format_key_into(op.record, buffer_space));
    }

    /// Write a field's value (`plan.length` bytes) to `out`, and return a pointer past it. With `dataintegrity`, the
    /// value is derived from the record's `key`.
    ///
    /// Always inlined, because a call for each field would add 4 % to the instructions of a load.
    [[gnu::always_inline]] char* write_value(const Operation& op, const FieldValueSpec& plan, std::string_view key,
                                             char* out) const noexcept {
        if (op.is_external) {
            return std::copy_n(op.external_bytes.data() + plan.state, plan.length, out);
        }
        if (_spec->dataintegrity) [[unlikely]] {
            return values::fill_deterministic(key, _spec->fieldnames[plan.field], out, plan.length,
                                              _spec->go_ycsb_values);
        }
        const auto filler = static_cast<std::size_t>(_spec->compressibility * static_cast<double>(plan.length));
        char* const end = values::fill_random({plan.state + _value_offset, op.gamma}, out, plan.length - filler);
        return std::fill_n(end, filler, ' ');
    }

    /// Set a separate seed for the bytes of field values; keys are unaffected. Later copies of this object inherit the
    /// seed.
    void set_value_seed(std::uint64_t seed) noexcept { _value_offset = mix64(seed); }

    /// Let insert `number` of a load write the record `order(number)`. Later copies of this object inherit the order.
    void set_load_order(std::function<std::uint64_t(std::uint64_t)> order) noexcept { _load_order = std::move(order); }

    /// Exact encoded size of the operation's values as one row.
    [[nodiscard]] static std::size_t row_size(const Operation& op) noexcept {
        std::size_t size = op.values.empty() ? 1 : 0;
        for (const FieldValueSpec& plan : op.values) {
            size += row::header_size(plan.field, plan.length) + plan.length;
        }
        return size;
    }

    /// Encode the operation's values as one row of `row_size(op)` bytes at `out`. Returns a pointer past the row.
    char* write_row(const Operation& op, std::string_view key, char* out) const noexcept {
        if (op.values.empty()) {
            *out++ = row::kEmptyRow;
        }
        for (const FieldValueSpec& plan : op.values) {
            out = write_value(op, plan, key, row::write_header(plan.field, plan.length, out));
        }
        return out;
    }

    /// Record whether an insert succeeded.
    ///
    /// During the initial data load, this tracks progress. During the benchmark, it lets later operations use the new
    /// key.
    void report_insert_result(PhaseKind phase_kind, const Operation& op, bool ok) {
        if (phase_kind == PhaseKind::load) {
            _loaded->report_insert_result(op.number, ok);
        } else {
            _keys->report_insert_result(op.record, ok);
        }
    }

    [[nodiscard]] LoadProgressTracker& load_progress() noexcept { return *_loaded; }
    [[nodiscard]] ExistingRecords& existing_records() noexcept { return *_keys; }
    [[nodiscard]] const ExistingRecords& existing_records() const noexcept { return *_keys; }
    [[nodiscard]] const WorkloadSpec& spec() const noexcept { return *_spec; }

  private:
    [[nodiscard]] static std::shared_ptr<const WorkloadSpec> validated_copy(const WorkloadSpec& spec) {
        validate(spec);
        return std::make_shared<const WorkloadSpec>(spec);
    }

    void generate_operation_of_type(OpKind kind, SplitMix64& rng, std::uint64_t number, Operation& op) {
        if (kind == OpKind::insert) {
            generate_insert(rng, _keys->allocate_record_to_insert(), op);
            return;
        }
        op.kind = kind;
        op.gamma = rng.state_increment();
        op.scan_length = 0;
        op.reads = false;
        if (kind == OpKind::remove) {
            op.record = _keys->take_record_to_delete();
            return;
        }
        op.record = _keys->record_number_at(_chooser.choose_record_index(rng, number, *_keys));
        if (kind == OpKind::scan) {
            op.scan_length = _scan_lengths.sample(rng);
        }
        if (kind != OpKind::update) {
            op.reads = true;
            op.read_field = _spec->readallfields ? kAllFields : static_cast<std::int32_t>(random_field(rng));
        }
        if (kind == OpKind::update || kind == OpKind::read_modify_write) {
            choose_fields_and_lengths(rng, _spec->writeallfields || _spec->writes_without_reading(kind), op);
        } else if (_spec->absentreadfraction > 0 && kind == OpKind::read) {
            op.record |= to_unit_interval(rng.next()) < _spec->absentreadfraction ? kNonexistentRecordIdBit : 0;
        }
    }

    void generate_insert(SplitMix64& rng, std::uint64_t record, Operation& op) {
        op.kind = OpKind::insert;
        op.record = record;
        op.gamma = rng.state_increment();
        op.scan_length = 0;
        op.reads = false;
        choose_fields_and_lengths(rng, true, op);
    }

    void choose_fields_and_lengths(SplitMix64& rng, bool all, Operation& op) {
        std::uint32_t first = 0;
        auto last = static_cast<std::uint32_t>(_spec->fieldnames.size());
        if (!all) {
            first = random_field(rng);
            last = first + 1;
        }
        op.values.resize(last - first);
        if (_field_lengths.is_constant()) [[likely]] {
            const std::uint32_t length = _field_lengths.constant_length();
            const std::uint64_t step = rng.state_increment() * values::uint64_count_for_bytes(length);
            std::uint64_t state = rng.state();
            for (FieldValueSpec& plan : op.values) {
                plan = {state, first++, length};
                state += step;
            }
            return;  // these are the operation's last draws
        }
        for (FieldValueSpec& plan : op.values) {
            const std::uint32_t length = _field_lengths.sample(rng);
            plan = {rng.state(), first++, length};
            rng.skip(values::uint64_count_for_bytes(length));
        }
    }

    [[nodiscard]] std::uint32_t random_field(SplitMix64& rng) const noexcept {
        return static_cast<std::uint32_t>(scale_to_range(rng.next(), _spec->fieldnames.size()));
    }

    std::shared_ptr<const WorkloadSpec> _spec;
    std::shared_ptr<ExistingRecords> _keys;
    std::shared_ptr<LoadProgressTracker> _loaded;
    RngFactory _load;
    RngFactory _run;
    RngFactory _warmup;
    OperationMix _mix;
    KeyChooser _chooser;
    ScanLengthSampler _scan_lengths;
    FieldLengthSampler _field_lengths;
    KeyFormatter _names;
    KeyPadder _suffixes;
    std::uint64_t _value_offset = 0;
    std::shared_ptr<const PythonWorkloadSchema> _external_info;
    std::function<std::uint64_t(std::uint64_t)> _load_order;  ///< empty for the order of the record numbers
};

}  // namespace ycsbpy
