import{b as a}from"./chunk-4VAFVMWC.js";import"./chunk-C6COIWSK.js";import"./chunk-7N777RS2.js";export{a as notificationsOf};
