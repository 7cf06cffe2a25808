import{wa as r,xa as o}from"./chunk-UXOB5IOD.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
