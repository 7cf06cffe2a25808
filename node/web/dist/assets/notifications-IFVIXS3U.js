import{a}from"./chunk-FS2GIIKY.js";import"./chunk-EQQ22FD2.js";import"./chunk-HEMGIX2I.js";export{a as notificationsOf};
