import"./chunk-CDUUE3VP.js";
