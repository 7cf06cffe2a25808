import"./chunk-AVRB36PD.js";
