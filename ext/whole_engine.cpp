// The engine's sources as one translation unit, in which the compiler handles the headers that they share only once.

#include "common/phase/phase_engine.cpp"
#include "go/go_engine.cpp"
#include "servers/worker/codecs.cpp"
#include "servers/worker/server_engine.cpp"
#include "tikv/worker/engine.cpp"
