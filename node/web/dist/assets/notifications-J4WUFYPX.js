import{b as a}from"./chunk-7R4FG6F2.js";import"./chunk-NS5XRCDC.js";import"./chunk-ZIOM5IH5.js";export{a as notificationsOf};
