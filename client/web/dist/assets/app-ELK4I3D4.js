import"./chunk-M5OL7WW6.js";
