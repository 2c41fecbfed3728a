// A checkout for tests. Like some forks, it renames the module, declares an old Go, and has a local replacement.
module example.test/fork

go 1.13

require github.com/magiconair/properties v0.0.0

replace github.com/magiconair/properties => ./properties
