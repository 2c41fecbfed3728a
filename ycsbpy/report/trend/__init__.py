"""The history of a benchmark, such as a folder of nightly reports: its series, their steps, and the newest runs."""
