import"./chunk-UXOB5IOD.js";
