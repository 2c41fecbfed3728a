// One thread's cache of SQL texts for record operations. `ycsbpy/databases/sql/record_statements.py` generates them.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <numeric>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "servers/worker/call.hpp"

namespace ycsbpy::sql {

using servers::Verb;

/// The record fields that a statement reads or writes, as indexes; ascending for a SELECT. Empty means all configured
/// fields.
using Fields = std::span<const std::uint32_t>;

struct Statement {
    std::uint64_t id = 0;  ///< unique within the thread, and never reused
    std::string text;
    std::size_t parameters = 0;
    std::vector<std::uint32_t> fields;  ///< the field index of each result column
    bool returns_key = false;           ///< whether an extra last column holds the key

    [[nodiscard]] std::size_t column_count() const noexcept { return fields.size() + (returns_key ? 1 : 0); }
};

struct SqlDriverSettings {
    explicit SqlDriverSettings(const servers::CodecArgs& args)
        : is_load(servers::parse_uint(args.at(0)) != 0),
          is_batch(servers::parse_uint(args.at(1)) != 0),
          max_keys(servers::parse_uint(args.at(2))),
          max_insert_rows(servers::parse_uint(args.at(3))),
          max_prepared(servers::parse_uint(args.at(4))),
          max_message_bytes(servers::parse_uint(args.at(5))) {}

    bool is_load;
    bool is_batch;
    std::size_t max_keys;         ///< per read or delete
    std::size_t max_insert_rows;  ///< rows per insert
    std::size_t max_prepared;     ///< per connection; 0 disables the cache, as behind a pooler
    std::size_t max_message_bytes;
};

class SqlTextCache {
  public:
    explicit SqlTextCache(servers::WorkloadAndDriverAccess& context)
        : _context(context), _settings(context.call_python_driver({"settings"})) {
        if (_settings.is_batch) {
            return;
        }
        if (const PythonWorkloadSchema* const python_workload_schema = context.source().python_workload_schema()) {
            collect_sql_for_sample_ops(python_workload_schema->examples);
        } else {
            collect_sql_for_core_workload();
        }
    }

    [[nodiscard]] const SqlDriverSettings& settings() const noexcept { return _settings; }
    [[nodiscard]] std::size_t field_count() const noexcept { return _context.fields().size(); }

    /// The statements that each new connection prepares in advance: those that the workload will use, unless there are
    /// too many.
    [[nodiscard]] const std::vector<std::shared_ptr<const Statement>>& statements_to_prepare() const noexcept {
        return _to_prepare;
    }

    /// Choose the columns for a SELECT or an UPDATE, and store their indexes in `fields`. An empty list stands for all
    /// configured columns.
    ///
    /// `rows` lists the records to read, or the single record to update.
    void choose_statement_fields(Verb verb, std::span<const servers::Row> rows,
                                 std::vector<std::uint32_t>& fields) const {
        fields.clear();
        if (verb == Verb::read || verb == Verb::scan) {
            choose_query_fields(rows, fields);
        } else if (verb == Verb::update && !rows.front().op->writes_only_first_fields(field_count())) {
            for (const FieldValueSpec& plan : rows.front().op->values) {
                fields.push_back(plan.field);
            }
        }
    }

    /// Choose the columns for an INSERT of `rows`, and store their indexes in `fields`.
    ///
    /// An insert replaces the whole record, so it always writes the configured columns (field0, field1, ...). An empty
    /// list stands for exactly those. If a custom workload writes extra columns, `fields` lists the configured columns,
    /// then the extra ones.
    void choose_insert_fields(std::span<const servers::Row* const> rows, std::vector<std::uint32_t>& fields) const {
        fields.clear();
        if (!rows.front()->op->is_external) {
            return;
        }
        for (const servers::Row* const row : rows) {
            for (const FieldValueSpec& plan : row->op->values) {
                if (plan.field >= field_count() && std::ranges::find(fields, plan.field) == fields.end()) {
                    fields.push_back(plan.field);
                }
            }
        }
        if (!fields.empty()) {
            const auto configured = fields.insert(fields.begin(), field_count(), 0);
            std::iota(configured, configured + static_cast<std::ptrdiff_t>(field_count()), 0U);
        }
    }

    [[nodiscard]] const std::shared_ptr<const Statement>& get(Verb verb, std::size_t rows, Fields fields) {
        _key.assign(1, static_cast<char>(verb));
        _key.append(reinterpret_cast<const char*>(&rows), sizeof rows);
        _key.append(reinterpret_cast<const char*>(fields.data()), fields.size_bytes());
        if (const auto known = _cache.find(_key); known != _cache.end()) [[likely]] {
            return known->second;
        }
        if (_cache.size() >= kMaxCachedStatements) {
            _cache.clear();
        }
        return _cache[_key] = fetch_sql_from_python(verb, rows, fields);
    }

  private:
    static constexpr std::size_t kMaxCachedStatements = 4096;
    static constexpr std::size_t kMaxPreparedFields = 16;

    /// Choose the columns to SELECT for a batch of reads. `fields` receives every column that any of the reads
    /// requests. An empty list stands for all configured columns.
    void choose_query_fields(std::span<const servers::Row> rows, std::vector<std::uint32_t>& fields) const {
        for (const servers::Row& row : rows) {
            if (row.op->fields_to_read().empty()) {
                return fields.clear();
            }
            for (const std::uint32_t field : row.op->fields_to_read()) {
                if (const auto at = std::ranges::lower_bound(fields, field); at == fields.end() || *at != field) {
                    fields.insert(at, field);
                }
            }
        }
        if (fields.size() == field_count() && fields.back() < field_count()) {
            fields.clear();
        }
    }

    [[nodiscard]] std::shared_ptr<const Statement> fetch_sql_from_python(Verb verb, std::size_t rows, Fields fields) {
        static constexpr const char* kTopics[] = {"read", "scan", "insert", "update", "delete"};
        const bool reads_many = verb == Verb::read && _settings.is_batch;
        servers::CodecArgs query{reads_many ? "read_many" : kTopics[static_cast<int>(verb)], std::to_string(rows)};
        std::vector<std::uint32_t> named(fields.begin(), fields.end());
        for (std::uint32_t field = 0; fields.empty() && field < _context.fields().size(); ++field) {
            named.push_back(field);
        }
        for (const std::uint32_t field : named) {
            query.push_back(_context.source().field_names()[field]);
        }
        Statement statement{
            ++_last_id, _context.call_python_driver(query).at(0), rows, {}, reads_many || verb == Verb::scan};
        if (verb == Verb::scan) {
            statement.parameters = 2;
        } else if (verb == Verb::insert || verb == Verb::update) {
            statement.parameters = rows * (1 + named.size());
        }
        if (verb == Verb::read || verb == Verb::scan) {
            statement.fields = std::move(named);
        }
        return std::make_shared<const Statement>(std::move(statement));
    }

    void collect_sql_for_core_workload() {
        const WorkloadSpec& spec = _context.spec();
        const auto occurs = [&](OpKind kind) {
            return _settings.is_load ? kind == OpKind::insert : spec.proportions[static_cast<std::size_t>(kind)] > 0;
        };
        const bool modifies = occurs(OpKind::read_modify_write);
        const bool updates = occurs(OpKind::update);
        add_statements_to_prepare(occurs(OpKind::read) || modifies, Verb::read, spec.readallfields);
        add_statements_to_prepare(occurs(OpKind::scan), Verb::scan, spec.readallfields);
        add_statements_to_prepare(occurs(OpKind::insert) || (updates && spec.blindupdates), Verb::insert, true);
        add_statements_to_prepare(modifies || (updates && !spec.blindupdates), Verb::update, spec.writeallfields);
        add_statements_to_prepare(occurs(OpKind::remove), Verb::remove, true);
    }

    void collect_sql_for_sample_ops(const std::vector<Operation>& examples) {
        static constexpr Verb kVerbs[kOpKinds] = {Verb::read, Verb::update, Verb::insert,
                                                  Verb::scan, Verb::update, Verb::remove};
        for (const Operation& op : examples) {
            if (op.kind == OpKind::read_modify_write) {
                collect_sql_for_operation(op, Verb::read);
            }
            const bool is_blind = _context.spec().writes_without_reading(op.kind);
            collect_sql_for_operation(op, is_blind ? Verb::insert : kVerbs[static_cast<std::size_t>(op.kind)]);
        }
    }

    void collect_sql_for_operation(const Operation& op, Verb verb) {
        const servers::Row row{&op, {}};
        std::vector<std::uint32_t> fields;
        if (verb == Verb::insert) {
            choose_insert_fields(std::array{&row}, fields);
        } else {
            choose_statement_fields(verb, {&row, 1}, fields);
        }
        if (const auto& statement = get(verb, 1, fields);
            std::ranges::find(_to_prepare, statement) == _to_prepare.end()) {
            _to_prepare.push_back(statement);
        }
    }

    void add_statements_to_prepare(bool workload_uses_verb, Verb verb, bool has_all_fields) {
        const std::size_t count = _context.fields().size();
        if (workload_uses_verb && (has_all_fields || count == 1)) {
            _to_prepare.push_back(get(verb, 1, {}));
        } else if (workload_uses_verb && count <= kMaxPreparedFields) {
            for (std::uint32_t field = 0; field < count; ++field) {
                _to_prepare.push_back(get(verb, 1, {&field, 1}));
            }
        }
    }

    servers::WorkloadAndDriverAccess& _context;
    SqlDriverSettings _settings;
    std::unordered_map<std::string, std::shared_ptr<const Statement>> _cache;
    std::vector<std::shared_ptr<const Statement>> _to_prepare;
    std::string _key;
    std::uint64_t _last_id = 0;
};

}  // namespace ycsbpy::sql
