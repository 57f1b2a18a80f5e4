package jobenv

// PartOfUndo is the environment variable that is set for the undo of one stage of a pipeline. All
// stages get the same --keep, so a name that matches nothing in this one is no error.
const PartOfUndo = "VOLANT_PART_OF_UNDO"
