import{b as a}from"./chunk-VLECWNRF.js";import"./chunk-IQTJETEV.js";import"./chunk-U42HVZ4N.js";export{a as notificationsOf};
