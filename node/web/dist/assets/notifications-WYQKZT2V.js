import{b as a}from"./chunk-7AK5MALV.js";import"./chunk-R6KFUQOI.js";import"./chunk-GPZTZPMM.js";export{a as notificationsOf};
