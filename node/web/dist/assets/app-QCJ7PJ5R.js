import"./chunk-W5YQQQL4.js";
