import"./chunk-Z7LO4WRR.js";
