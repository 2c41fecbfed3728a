"""What a job does with its table, for each kind of workload. ``WorkloadAdapter.kind`` names the module.

Each of ``plain``, ``records`` and ``scenario`` has a class ``TableSteps``, which lists the kind's other participants.
"""
