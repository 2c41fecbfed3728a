package main

// The bridge imports packages of these names.
var debug, log, json, time bool
