package avatar

const UnusedGrace, RecheckEvery = unusedGrace, recheckEvery

var SomePicture = somePicture
