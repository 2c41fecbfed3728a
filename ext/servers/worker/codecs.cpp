// Creates a codec by name.
#include <memory>
#include <stdexcept>
#include <string>

#include "servers/etcd/codec.hpp"
#include "servers/mongodb/codec.hpp"
#include "servers/mysql/scenario_statements.hpp"
#include "servers/mysql/session.hpp"
#include "servers/postgres/scenario_statements.hpp"
#include "servers/postgres/session.hpp"
#include "servers/redis/codec.hpp"
#include "servers/sql/planned_operations.hpp"
#include "servers/worker/codec.hpp"

namespace ycsbpy::servers {

std::unique_ptr<Codec> make_codec(std::string_view name, WorkloadAndDriverAccess& context) {
    if (name == "mysql") {
        return std::make_unique<sql::SqlCodec<mysql::Session>>(context);
    }
    if (name == "postgres") {
        return std::make_unique<sql::SqlCodec<postgres::Session>>(context);
    }
    if (name == "mysql statements") {
        return std::make_unique<sql::PlannedOperationCodec>(
            context, [](const CodecArgs& login, std::size_t max_prepared) {
                return std::make_unique<mysql::ScenarioStatementCodec>(max_prepared, parse_uint(login.at(0)));
            });
    }
    if (name == "postgres statements") {
        return std::make_unique<sql::PlannedOperationCodec>(
            context, [](const CodecArgs& login, std::size_t max_prepared) {
                return std::make_unique<postgres::ScenarioStatementCodec>(login.at(0), max_prepared);
            });
    }
    if (name == "redis") {
        return std::make_unique<redis::Codec>(context);
    }
    if (name == "etcd") {
        return std::make_unique<etcd::Codec>(context);
    }
    if (name == "mongodb") {
        return std::make_unique<mongodb::Codec>(context);
    }
    throw std::invalid_argument("there is no codec " + std::string(name));
}

}  // namespace ycsbpy::servers
