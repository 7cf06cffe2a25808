import"./chunk-YPUW37VP.js";
