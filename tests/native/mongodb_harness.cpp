// Gives MongoDB's codec the replies on stdin, split at every byte. Prints the result in one line, and then the
// requests.
//
//     mongodb_harness KIND ROWS [dataintegrity] [one_field] [one_key]
#include <cstdio>
#include <iostream>
#include <iterator>
#include <set>
#include <string>

#include "mongodb_setup.hpp"

int main(int count, char** words) {
    CHECK(count >= 3);
    const std::set<std::string> options(words + 3, words + count);
    kit::Setup setup = mongodb_setup();
    setup.spec.dataintegrity = options.contains("dataintegrity");
    setup.spec.readallfields = !options.contains("one_field");
    if (options.contains("one_key")) {
        setup.spec.recordcount = setup.spec.insertcount = setup.spec.firstinsert = 1;
    }
    const auto begin = [&](kit::Rig& rig) {
        rig.begin(static_cast<ycsbpy::OpKind>(std::stoi(words[1])), std::stoul(words[2]));
    };
    const std::string replies(std::istreambuf_iterator<char>(std::cin), {});
    kit::Rig rig(setup);
    begin(rig);
    rig.feed(replies);
    std::cout << kit::result_of(setup, begin, replies) << '\n' << rig.sent();
}
