import{b as a}from"./chunk-EIUMRQCN.js";import"./chunk-ADFWVR2U.js";import"./chunk-M5N7LDHX.js";export{a as notificationsOf};
