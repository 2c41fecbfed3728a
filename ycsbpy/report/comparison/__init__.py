"""The parts of a comparison of runs: run selection, result rows, and checks for differences."""
