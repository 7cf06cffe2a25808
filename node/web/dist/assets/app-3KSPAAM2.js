import"./chunk-CGKZP5AJ.js";
