import{b as a}from"./chunk-2PJZBD6O.js";import"./chunk-KZZE5CKG.js";import"./chunk-YIV7BVCE.js";export{a as notificationsOf};
