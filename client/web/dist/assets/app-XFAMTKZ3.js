import"./chunk-RINY3WI4.js";
