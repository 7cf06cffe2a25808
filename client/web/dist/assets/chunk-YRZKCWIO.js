import{Ha as r,Ia as o}from"./chunk-AEUF6UY2.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
