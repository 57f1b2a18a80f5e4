of_dependency: dependency
