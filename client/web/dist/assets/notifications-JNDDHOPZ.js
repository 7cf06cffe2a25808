import{a}from"./chunk-HQW6KX4L.js";import"./chunk-U5DR2IR7.js";import"./chunk-G3L2ILTE.js";export{a as notificationsOf};
