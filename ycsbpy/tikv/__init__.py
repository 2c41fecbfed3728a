"""TiKV's side of a job: its cluster, its guard, its disks, its Regions and its watchers."""
