dependencies: [{role: base, parameter: of the dependency}]
