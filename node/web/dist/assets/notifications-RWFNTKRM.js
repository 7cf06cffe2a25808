import{b as a}from"./chunk-BXTDNZPU.js";import"./chunk-EGT42AW5.js";import"./chunk-Z7LO4WRR.js";export{a as notificationsOf};
